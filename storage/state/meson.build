sources = files('accounts.c', 'binlog.c', 'budget.c', 'common.c', 'cpu_quotas.c', 'floor.c', 'gathering.c', 'job.c', 'log.c', 'message.c', 'ownership.c', 'refusal.c', 'rows.c', 'state.c')
