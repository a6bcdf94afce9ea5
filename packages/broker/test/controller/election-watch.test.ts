import { expect, test } from 'vitest'
import { ElectionReporter } from '../../src/controller/election-watch.ts'
import { newTopic, openController } from './harness.ts'

/** A partition with replicas on brokers 1 to 3, led by the first. `lastContact`: the last contact times. */
async function open(minInSync = 1) {
  const elected: [type: string, leaderlessMs: number | null][] = []
  const lastContact = new Map<number, number>()
  let watch: ElectionReporter | undefined
  const elections = {
    decided: (records: Parameters<ElectionReporter['decided']>[0]) => watch?.decided(records) ?? (() => {})
  }
  const { clock, store, controller, cluster } = await openController({ brokerIds: [1, 2, 3], minInSync, elections })
  const { image } = store
  const reporter = { elected: (type: string, leaderlessMs: number | null) => void elected.push([type, leaderlessMs]) }
  const unclean: unknown[] = []
  const onUnclean = (...of: [topic: string, index: number, leader: number]) => void unclean.push(of)
  watch = new ElectionReporter({
    clock,
    image,
    reporter,
    lastContactMs: nodeId => lastContact.get(nodeId) ?? null,
    onUnclean
  })
  await controller.createTopics([newTopic('t', { assignments: [[1, 2, 3]] })], { validateOnly: false })
  const change = (nodeId: number, isFenced: boolean, isStopping = false) =>
    cluster.changeBrokerState({ nodeId, isFenced, isStopping })
  const elect = (isUnclean: boolean) =>
    cluster.electLeaders([{ topicId: image.topicByName('t')?.id ?? '', index: 0 }], isUnclean)
  const partition = () => image.topicByName('t')?.partitions[0]
  return { clock, lastContact, change, elect, unclean, partition, seen: () => elected.splice(0) }
}

test('a failover reports a leaderless time; a controlled shutdown or a preferred election does not', async () => {
  const { clock, lastContact, change, elect, seen } = await open()
  expect(seen()).toEqual([])
  lastContact.set(1, clock.monotonicMs())
  clock.advance(200)
  await change(1, true)
  expect(seen()).toEqual([['clean', 200]])
  await change(2, false, true)
  expect(seen()).toEqual([['controlled_shutdown', null]])
  await change(1, false)
  expect(seen()).toEqual([])
  await change(2, false)
  expect(await elect(false)).toEqual(['PREFERRED_LEADER_NOT_AVAILABLE'])
  expect(seen()).toEqual([])
})

test('an offline partition counts as leaderless since the last contact with its leader', async () => {
  const { clock, lastContact, change, elect, unclean, partition, seen } = await open()
  await change(2, true)
  await change(3, true)
  lastContact.set(1, clock.monotonicMs())
  clock.advance(1_500)
  await change(1, true)
  expect(seen()).toEqual([])
  clock.advance(500)
  await change(2, false)
  expect([seen(), unclean]).toEqual([[], []])
  expect(await elect(true)).toEqual(['NONE'])
  expect(seen()).toEqual([['unclean', 2_000]])
  expect(unclean).toEqual([['t', 0, 2]])
  expect(partition()).toMatchObject({ leader: 2, leaderEpoch: 2, uncleanEpoch: 2 })
})
