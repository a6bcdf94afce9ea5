// Starts a broker in memory, runs commands against it and creates consumer groups, for tests.
import { commitOffsets, coordinatorOf, createClient } from '@streambus/client'
import { errorByCode, joinGroupApi, leaveGroupApi, syncGroupApi } from '@streambus/protocol'
import { encodeAssignment } from '@streambus/protocol/consumer-protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { type Outcome, type RunOptions, run } from '../fake-io.ts'

const SESSION_TIMEOUT_MS = 30_000

/** An in-memory broker, with helpers to run commands and to create groups through raw requests. */
export class GroupFixture {
  readonly broker: TestBroker
  readonly #cluster: ClusterClient

  private constructor(broker: TestBroker, cluster: ClusterClient) {
    this.broker = broker
    this.#cluster = cluster
  }

  static async start(): Promise<GroupFixture> {
    const broker = await startBroker({ memory: true, config: { 'group.initial.rebalance.delay.ms': '0' } })
    return new GroupFixture(broker, createClient({ bootstrap: broker.bootstrap, clientId: 'tester' }))
  }

  async stop(): Promise<void> {
    await this.#cluster.destroy()
    await this.broker.stop()
  }

  cli(args: readonly string[], options: RunOptions = {}): Promise<Outcome> {
    return run(['-b', this.broker.bootstrap, ...args], options)
  }

  /** Expects exit code 0. */
  async text(...args: string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.cli(args)
    if (exitCode !== 0) throw new Error(`exit code ${exitCode}: ${stderr}`)
    return stdout.toString()
  }

  async json<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.text(...args, '--json')) as T
  }

  /** Creates a topic with the given number of records in each partition. */
  async topic(name: string, recordsByPartition: readonly number[]): Promise<void> {
    await this.text('topic', 'create', name, '--partitions', String(recordsByPartition.length))
    for (const [partition, count] of recordsByPartition.entries()) {
      const stdin = Buffer.from('x\n'.repeat(count))
      if (count > 0) await this.cli(['produce', name, '-p', String(partition)], { stdin })
    }
  }

  /** Commits without being a member. */
  async commit(groupId: string, topic: string, offsets: Readonly<Record<number, number>>): Promise<void> {
    const commits = Object.entries(offsets).map(([partition, offset]) => ({
      topic,
      partition: Number(partition),
      offset
    }))
    for (const { error } of await commitOffsets(this.#cluster, groupId, commits)) throw error
  }

  /** Joins a classic group as its only member, with the given assignment. Returns a function that leaves it. */
  async join(
    groupId: string,
    member: { readonly assignment: Buffer; readonly protocolType?: string; readonly instanceId?: string }
  ): Promise<() => Promise<void>> {
    const coordinator = await this.#cluster.retry(() => coordinatorOf(this.#cluster, groupId))
    const { assignment, protocolType = 'consumer', instanceId: groupInstanceId = null } = member
    const request = {
      groupId,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: SESSION_TIMEOUT_MS,
      groupInstanceId,
      protocolType,
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }]
    }
    // The first response only assigns the member id (KIP-394). Static members join at once.
    const first = await coordinator.send(joinGroupApi, { ...request, memberId: '' })
    const joined =
      first.errorCode === 0 ? first : await coordinator.send(joinGroupApi, { ...request, memberId: first.memberId })
    expectNone(joined.errorCode)
    const { memberId, generationId } = joined
    const synced = await coordinator.send(syncGroupApi, {
      groupId,
      generationId,
      memberId,
      groupInstanceId,
      protocolType,
      protocolName: 'range',
      assignments: [{ memberId, assignment }]
    })
    expectNone(synced.errorCode)
    return async () => {
      await coordinator.send(leaveGroupApi, { groupId, memberId: '', members: [{ memberId, groupInstanceId }] })
    }
  }
}

/** ConsumerProtocolAssignment v0. */
export function assignmentOf(topics: Readonly<Record<string, readonly number[]>>): Buffer {
  return encodeAssignment({ partitions: Object.entries(topics).map(([topic, partitions]) => ({ topic, partitions })) })
}

function expectNone(errorCode: number): void {
  if (errorCode !== 0) throw new Error(`error ${errorByCode(errorCode).name}`)
}
