sources = files('binlog.c', 'budget.c', 'common.c', 'log.c', 'message.c', 'ownership.c', 'refusal.c', 'rows.c', 'state.c')
