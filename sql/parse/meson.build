sources = files(
    'ast.c',
    'ast_build.c',
    'ast_build_expr.c',
    'ast_build_query.c',
    'ast_build_routine.c',
    'ast_build_session.c',
    'ast_build_table.c',
    'ast_build_word.c',
    'ast_make.c',
    'ast_print.c',
    'ast_print_query.c',
    'ast_uses.c',
    'body_scan.c',
    'hint.c',
    'keyword.c',
    'lexer.c',
    'lift.c',
    'normalise.c',
    'number_range.c',
    'packed_rows.c',
    'parse.c',
    'statement_digest.c',
    'secrets.c',
    'steps/body.c',
    'steps/declare.c',
    'steps/event.c',
    'steps/names.c',
    'steps/part.c',
    'steps/replica.c',
    'steps/signal.c',
    'steps/steps.c',
    'steps/tablespace.c',
)

# The parts of the grammar, in the order in which Lemon reads them.
grammar_text = custom_target('grammar_text',
    input: files(
        'grammar/tokens.y',
        'grammar/query.y',
        'grammar/expression.y',
        'grammar/change.y',
        'grammar/table.y',
        'grammar/account.y',
        'grammar/session.y',
        'grammar/show.y',
        'grammar/feed.y',
    ),
    output: 'grammar.y',
    command: [find_program('cat'), '@INPUT@'],
    capture: true)

# Lemon writes grammar.c and grammar.h, which has the token numbers, into the build directory.
# Warnings are off for the generated C. The actions in it mostly call functions of ast_build.h,
# which are compiled with warnings.
grammar = custom_target('grammar',
    input: grammar_text,
    output: ['grammar.c', 'grammar.h'],
    command: [find_program('lemon'), '-q', '-T/usr/share/lemon/lempar.c', '-d@OUTDIR@', '@INPUT@'])
grammar_lib = static_library('tessera_sql_grammar', grammar,
    c_args: ['-w', '-DNDEBUG'], dependencies: below)
objects += grammar_lib.extract_all_objects(recursive: false)
sql_headers += grammar[1]

# Generates a perfect hash of the words in keyword.def. Only keyword.c includes it.
sql_headers += custom_target('keyword_hash',
    input: ['keyword_hash.py', 'keyword.def'],
    output: 'keyword_hash.h',
    command: [find_program('python3'), '@INPUT0@', '@INPUT1@', '@OUTPUT@'])
