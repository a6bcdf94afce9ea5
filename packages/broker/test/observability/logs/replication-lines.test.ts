import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { replicationLines, uncleanElectionLines } from '../../../src/observability/logs/replication.ts'
import { newReplica } from '../../replica/replication/replicas.ts'
import { capturedLog } from '../captured-log.ts'

test('lost committed records are logged as an error, an unclean election as a warning, a truncation as info', () => {
  const { log, lines } = capturedLog()
  const repeated = new RepeatedLines(new ManualClock())
  const events = replicationLines(log, repeated)
  const { replica } = newReplica()
  uncleanElectionLines(log, repeated)('t', 0, 2)
  events.truncated(replica, 7, 5)
  events.committedDivergence(replica, 3)
  events.corrupt(replica, true)
  for (let i = 0; i < 3; i++) events.unreadable(replica, new Error('EIO'))
  expect(lines.map(({ level, fields }) => [level, fields['event'], fields['topic'], fields['partition']])).toEqual([
    ['warn', 'unclean_election', 't', 0],
    ['info', 'replica_truncated', 't', 0],
    ['error', 'replica_contradicted', 't', 0],
    ['error', 'replica_damaged', 't', 0],
    ['error', 'read_failed', 't', 0]
  ])
})
