// Planted bugs in the mirror, each of which the random mirror simulation must detect.
import type { Bug } from '../bug.ts'

const test = 'tests/sim/cluster/mirror/random/seeds.test.ts'

function bug(id: string, name: string, file: string, edit: Bug['edits'][number]): Bug {
  return { id, name, file: `packages/broker/src/${file}`, edits: [edit], test }
}

export const MIRROR_BUGS: readonly Bug[] = [
  bug('m1', 'imported batches keep their producer ids', 'replica/imported-batches.ts', [
    'mapProducerId(batches, position, position + sizeBytes)',
    ''
  ]),
  bug('m2', 'a group moves while it has members at the source', 'mirror/groups/blockers.ts', [
    "if (state === 'active') return",
    'if (false) return'
  ]),
  bug('m3', 'a re-created source topic does not fail its copy', 'mirror/copy/source-leaders.ts', [
    'topic.topicId !== copy.sourceTopicId',
    'false'
  ]),
  bug('m4', 'a promotion commits the open transactions', 'replica/interrupted-transactions.ts', [
    '...epochs, isCommit: false',
    '...epochs, isCommit: true'
  ]),
  bug('m5', 'a standby serves records beyond its cut', 'replica/replica.ts', [
    'cutOffset === undefined ? offset',
    'true ? offset'
  ]),
  bug('m6', 'a rewind does not save the records', 'replica/rewinds.ts', ['while (!copy.step())', 'while (false)']),
  bug('m7', 'a forced failover keeps the records beyond the cut', 'mirror/standby/standby.ts', [
    'rewindRecords(topic, topic.cut.endOffsets)',
    '[]'
  ]),
  bug('m8', 'a rejoin keeps group offsets beyond its truncation', 'mirror/reverse/group-offsets.ts', [
    'consumedOffset > endOffset ?',
    'false ?'
  ])
]
