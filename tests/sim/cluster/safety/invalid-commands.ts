// Sends the controller commands that it must reject or ignore. The checks in rules/ verify most of the responses.
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { errorName } from '../../../faults/safety/session.ts'
import type { PartitionImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import type { IsrChange, RunningSubsystems } from '../parts.ts'
import type { Context } from './context.ts'
import type { PartitionHistory } from './history.ts'

const UNKNOWN = 99

/** Call before the first topic is created, so that replicas are not the reason for the rejection. */
export async function unregisterOnlyBroker({ cluster }: Context): Promise<void> {
  const { errorCode } = await (cluster.machine(1).running as RunningSubsystems).cluster.unregister(1)
  holds(errorName(errorCode) === 'INVALID_REQUEST', 'INVALID_COMMAND', () => 'the only broker is unregistered')
}

/** Requests that the last ISR member leave the ISR, although no replica may replace it. */
export function resignLastMember({ cluster }: Context, { topic, image }: PartitionHistory): void {
  const { index, leader: nodeId, leaderEpoch, partitionEpoch, isr, eligible = [] } = image
  if (isr.length !== 1 || (cluster.image.protocolVersion === 0 && eligible.length > 0)) return
  const { isServing, running } = cluster.machines.get(cluster.controllerId ?? -1) ?? {}
  if (isServing)
    void running?.cluster.alterPartition([{ topicId: topic.id, index, nodeId, leaderEpoch, partitionEpoch, isr: [] }])
}

/** The cluster must be healthy. */
export async function sendInvalidCommands({ cluster, count }: Context, ledger: PartitionLedger): Promise<void> {
  const commands = (cluster.machine(cluster.controllerId ?? -1).running as RunningSubsystems).cluster
  const name = { topicId: ledger.topic.id, index: ledger.index }
  const { leader, leaderEpoch, partitionEpoch, replicas, isr } = cluster.partition(ledger) as PartitionImage
  const expect = (results: readonly string[], expected: string): void =>
    holds(results.join() === expected, 'INVALID_COMMAND', () => `it gets ${results.join()} instead of ${expected}`)
  count('invalid commands')
  for (const target of [[], [leader, leader], [leader, UNKNOWN], null])
    await commands.reassign([{ ...name, replicas: target }])
  expect(await commands.reassign([{ ...name, topicId: 'unknown', replicas }]), 'UNKNOWN_TOPIC_ID')
  expect(await commands.reassign([{ ...name, index: UNKNOWN, replicas }]), 'UNKNOWN_TOPIC_OR_PARTITION')
  expect(await commands.electLeaders([name], true), 'ELECTION_NOT_NEEDED')
  for (const id of replicas) expect([errorName((await commands.unregister(id)).errorCode)], 'INVALID_REQUEST')
  expect([errorName((await commands.unregister(UNKNOWN)).errorCode)], 'BROKER_ID_NOT_REGISTERED')
  await commands.changeBrokerState({ nodeId: leader, isFenced: false, isStopping: false })
  const proposal = (nodeId: number, members: readonly number[]): IsrChange => {
    return {
      ...name,
      leaderEpoch,
      partitionEpoch,
      nodeId,
      isr: members.map(brokerId => ({ brokerId, brokerEpoch: -1 }))
    }
  }
  await commands.alterPartition([proposal(leader, [...isr, UNKNOWN])])
  for (const ahead of [{ leaderEpoch: UNKNOWN }, { partitionEpoch: UNKNOWN }])
    expect(await commands.alterPartition([{ ...proposal(leader, isr), ...ahead }]), 'NOT_CONTROLLER')
  const follower = isr.find(id => id !== leader)
  if (follower === undefined) return
  await commands.alterPartition([proposal(follower, isr)])
  expect(await commands.alterPartition([proposal(follower, [])]), 'INVALID_REQUEST')
  // The duplicate must be rejected, because it would be validated against the state before the first entry.
  const reversed = { ...name, replicas: replicas.toReversed() }
  expect(await commands.reassign([reversed, reversed]), 'NONE,INVALID_REQUEST')
}
