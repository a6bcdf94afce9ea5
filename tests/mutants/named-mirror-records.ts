// The named mutants of a mirror's records: the copy, cuts, promotions and rewinds.
import type { NamedMutant } from './mutant.ts'

export const MIRROR_RECORD_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'mr1',
    name: 'mirrored batches keep their producer ids',
    file: 'replica/imported-batches.ts',
    within: 'prepareImport',
    text: 'mapProducerId(batches, position, position + sizeBytes)',
    replacement: '',
    mirror: ['transactions', 'forced']
  },
  {
    id: 'mr2',
    name: 'a re-created source topic does not fail its copy',
    file: 'mirror/copy/source-leaders.ts',
    within: '#routeOf',
    text: 'topic.topicId !== copy.sourceTopicId',
    replacement: 'false',
    mirror: ['recreate']
  },
  {
    id: 'mr3',
    name: 'a promotion commits the open transactions',
    file: 'replica/interrupted-transactions.ts',
    within: 'abortImportedTransactions',
    text: 'false',
    replacement: 'true',
    mirror: ['standby', 'forced', 'transactions']
  },
  {
    id: 'mr4',
    name: 'a standby serves records beyond its cut',
    file: 'replica/replica.ts',
    within: '#limitToCut',
    text: 'cutOffset === undefined',
    replacement: 'true',
    mirror: ['standby', 'forced']
  },
  {
    id: 'mr5',
    name: 'a rewind does not save the records',
    file: 'replica/rewinds.ts',
    within: 'rewindSteps',
    text: 'fromOffset < replica.log.logEndOffset',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal']
  },
  {
    id: 'mr6',
    name: 'a forced failover keeps the records beyond the cut',
    file: 'mirror/standby/standby.ts',
    within: 'failoverRecords',
    text: 'topic.cut === undefined',
    replacement: 'true',
    mirror: ['standby', 'forced', 'transactions', 'groups']
  }
]
