foreach model : ['replication', 'commit']
    test(model, python, args: [files('check.py'), model], suite: ['model', 'extended'], timeout: 900)
endforeach
