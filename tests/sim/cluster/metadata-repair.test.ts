// A broker recovers from a corrupt metadata log, identity file or journal without an operator.
import { readWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import type { Damage, Target } from '../../faults/safety/damage.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { forceSnapshot } from './force-snapshot.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster, StopKind } from './sim-cluster.ts'

const METADATA = '/data/__cluster_metadata'
const KINDS = ['flip', 'truncate', 'delete'] as const
const LIMIT = { timeout: 120_000 }

/** Creates two partitions with records: one on all brokers, and one only on `victim`. */
async function withRecords(cluster: SimCluster, victim: number): Promise<PartitionRef[]> {
  const topic = await cluster.admin.createTopic({ name: 'shared', assignment: [cluster.ids] })
  const own = await cluster.admin.createTopic({ name: 'own', assignment: [[victim]] })
  const partitions = [topic, own].map(each => ({ topic: each, index: 0 }))
  for (const partition of partitions) await cluster.produce(partition, ['a', 'b'])
  return partitions
}

function damageOf(cluster: SimCluster, victim: number, target: Target, kind: (typeof KINDS)[number]): Damage | null {
  const { path, isDirectory } = target
  if (kind === 'delete') return { kind, path }
  const usedBytes = isDirectory
    ? 0
    : readWhole(cluster.machine(victim).disk, path).findLastIndex(byte => byte !== 0) + 1
  if (usedBytes === 0) return null
  const position = cluster.random.below(usedBytes)
  return kind === 'flip' ? { kind, path, position, bit: cluster.random.below(8) } : { kind, path, sizeBytes: position }
}

interface Round {
  readonly victim: number
  readonly how: StopKind
  readonly isFullStop: boolean
  readonly partitions: readonly PartitionRef[]
  /** Matches file paths. The last matching file is corrupted. */
  readonly file: RegExp
  readonly kind: (typeof KINDS)[number]
}

async function corruptAndRecover(cluster: SimCluster, { victim, how, isFullStop, partitions, file, kind }: Round) {
  const stopped = isFullStop ? cluster.ids : [victim]
  await cluster.stop(how, ...stopped)
  const target = cluster.files(victim).findLast(({ path }) => file.test(path))
  const damage = target === undefined ? null : damageOf(cluster, victim, target, kind)
  if (damage !== null) cluster.damage(victim, damage)
  cluster.start(...stopped)
  await cluster.healed()
  for (const partition of partitions) {
    expect((await cluster.read(partition, victim)).records.map(({ value }) => value)).toEqual(['a', 'b'])
  }
  expect(cluster.files(victim).filter(({ path }) => path.endsWith('-stray'))).toEqual([])
}

const LOG_FILES = [
  /metadata\/log\/\d+\.log$/,
  /log\/leader-epoch-checkpoint$/,
  /log\.durable$/,
  /\/vote$/,
  /metadata\/log$/
]
const SNAPSHOT_FILES = [/manifest\./, /piece\./, /log\/log-start-offset$/, /snapshots$/]
const OTHER_FILES = [/meta\.properties$/, /\.journal-\d$/, /__cluster_metadata$/]

test.for([
  { brokers: 3, victim: 1, how: 'kill', isFullStop: true, hasSnapshot: false },
  { brokers: 3, victim: 2, how: 'graceful', isFullStop: false, hasSnapshot: true },
  { brokers: 2, victim: 2, how: 'kill', isFullStop: false, hasSnapshot: false }
] as const)('any file of broker $victim of $brokers, full stop $isFullStop, snapshot $hasSnapshot', LIMIT, setup =>
  withSimCluster({ brokers: setup.brokers }, async cluster => {
    const partitions = await withRecords(cluster, setup.victim)
    if (setup.hasSnapshot) await forceSnapshot(cluster)
    const hasSnapshot = cluster.files(setup.victim).some(({ path }) => path.includes('manifest.'))
    expect(hasSnapshot).toBe(setup.hasSnapshot)
    for (const file of [...(hasSnapshot ? SNAPSHOT_FILES : []), ...LOG_FILES, ...OTHER_FILES]) {
      for (const kind of KINDS) await corruptAndRecover(cluster, { ...setup, partitions, file, kind })
    }
  })
)

test('a broker without cluster.join is repaired by the leader that connects to it', LIMIT, () => {
  const settings: Record<string, string> = {}
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const partitions = await withRecords(cluster, 1)
    settings['cluster.join'] = ''
    for (const file of LOG_FILES) {
      await corruptAndRecover(cluster, { victim: 1, how: 'kill', isFullStop: false, partitions, file, kind: 'delete' })
    }
  })
})

test('the only voter of two brokers restores a missing metadata log directory from its copy', LIMIT, () =>
  withSimCluster({ brokers: 2 }, async cluster => {
    const round = { victim: 1, how: 'kill', isFullStop: true, file: /metadata\/log$/, kind: 'delete' } as const
    await corruptAndRecover(cluster, { ...round, partitions: await withRecords(cluster, 1) })
  })
)

test('a new vote file has the term of the log, without which an earlier release does not start', LIMIT, () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await corruptAndRecover(cluster, {
      victim: 2,
      how: 'kill',
      isFullStop: false,
      partitions: [],
      file: /\/vote$/,
      kind: 'delete'
    })
    const { disk, running } = cluster.machine(2)
    expect(readWhole(disk, `${METADATA}/vote`).toString()).toContain(`"term":${running?.quorum.status.term},`)
  })
)

test.for(['vote', 'log', ''])('a voter that lost "%s" does not elect one that lacks committed entries', LIMIT, name =>
  withSimCluster({ brokers: 3 }, async cluster => {
    await cluster.stop('graceful', 3)
    await cluster.admin.createTopic({ name: 'committed', assignment: [[1, 2]] })
    await cluster.stop('kill', 1, 2)
    cluster.damage(2, { kind: 'delete', path: `${METADATA}/${name}`.replace(/\/$/, '') })
    cluster.start(2, 3)
    await cluster.sleep(10_000)
    expect([2, 3].map(id => cluster.machine(id).running?.quorum.status.leader ?? null)).toEqual([null, null])
    cluster.start(1)
    await cluster.healed()
    expect(cluster.image.topicByName('committed')).toBeDefined()
  })
)

test.for([1, 2, 3, 4])('a power loss does not bring back the log copy of a former single voter, seed %i', LIMIT, seed =>
  withSimCluster({ brokers: 3, seed }, async cluster => {
    await cluster.until(() => (cluster.voterIds.length === 3 ? null : 'the quorum has not grown'))
    await cluster.stop('power', 1)
    expect(cluster.machine(1).disk.exists(`${METADATA}/log.copy`)).toBe(false)
    cluster.damage(1, { kind: 'flip', path: `${METADATA}/vote`, position: 45, bit: 6 })
    cluster.damage(1, { kind: 'delete', path: `${METADATA}/log` })
    cluster.start(1)
    await cluster.healed()
  })
)

test('the quorum drops an earlier identity of a broker whose join request was applied late', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const { quorum } = cluster.machine(cluster.controllerId!).running!
    await quorum.changeMembers({ kind: 'add-learner', member: { id: '3-earlierAAAAAAAAAAAAAAA', address: 'n3:9000' } })
    expect(quorum.members).toHaveLength(4)
    await cluster.healed()
    expect(quorum.members).toHaveLength(3)
  }))
