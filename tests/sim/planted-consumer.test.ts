import type { GroupRecord } from '@streambus/protocol/group-records'
import { afterEach, expect, test, vi } from 'vitest'
import { ConsumerGroup, ConsumerGroupManager, GroupShard, MemberTimeouts } from './broker-parts.ts'
import { firstViolation, SEEDS_MAX } from './first-found.ts'
import type { MemberView } from './members/actor.ts'
import { ConsumerMemberActor } from './members/consumer-member.ts'
import type { SimulationOptions } from './simulation.ts'

// Plants bugs in KIP-848 groups, to prove that the simulation's checks detect them.

afterEach(() => vi.restoreAllMocks())

async function expectFound(invariant: string, options: Omit<SimulationOptions, 'seed'> = {}): Promise<void> {
  const found = await firstViolation(invariant, { protocol: 'consumer', ...options })
  expect(found, `${invariant} in ${SEEDS_MAX} seeds`).not.toBeNull()
}

/** Changes or drops records while the coordinator replays its log at startup. */
function whileLoading(change: (record: GroupRecord) => GroupRecord | null): void {
  const { replay, loaded } = GroupShard.prototype
  const isLoaded = new WeakSet<GroupShard>()
  vi.spyOn(GroupShard.prototype, 'loaded').mockImplementation(function (this: GroupShard, nowMs) {
    isLoaded.add(this)
    loaded.call(this, nowMs)
  })
  vi.spyOn(GroupShard.prototype, 'replay').mockImplementation(function (
    this: GroupShard,
    record,
    writtenMs,
    producerId
  ) {
    const changed = isLoaded.has(this) ? record : change(record)
    if (changed !== null) replay.call(this, changed, writtenMs, producerId)
  })
}

test('a partition that is given to one while another one holds it', async () => {
  vi.spyOn(ConsumerGroup.prototype, 'ownerEpoch').mockReturnValue(-1)
  await expectFound('R17 owner')
})

test('an assignment that is not written to the log', async () => {
  whileLoading(record => {
    if (record.kind !== 'current-assignment' || record.value === null) return record
    return { ...record, value: { ...record.value, assignedPartitions: [], partitionsPendingRevocation: [] } }
  })
  await expectFound('R17 owner')
})

test('a group whose epoch is lost', async () => {
  whileLoading(record => {
    if (record.kind !== 'consumer-group' || record.value === null) return record
    return { ...record, value: { ...record.value, epoch: Math.max(1, record.value.epoch - 1) } }
  })
  await expectFound('R17 epoch')
})

test('a member that is told an epoch of before', async () => {
  const { heartbeat } = ConsumerGroupManager.prototype
  let count = 0
  vi.spyOn(ConsumerGroupManager.prototype, 'heartbeat').mockImplementation(function (
    this: ConsumerGroupManager,
    ...args
  ) {
    const decision = heartbeat.apply(this, args)
    const { response } = decision
    if (++count % 50 !== 0 || response.memberEpoch < 2) return decision
    return { ...decision, response: { ...response, memberEpoch: response.memberEpoch - 1 } }
  })
  await expectFound('R17 epoch')
})

test('a group that is gone after a restart', async () => {
  whileLoading(record => (record.kind === 'offset' ? record : null))
  await expectFound('R17 epoch')
})

test('heartbeats of any older epoch, whatever the member owns', async () => {
  const { heartbeat } = ConsumerGroupManager.prototype
  vi.spyOn(ConsumerGroupManager.prototype, 'heartbeat').mockImplementation(function (
    this: ConsumerGroupManager,
    group,
    request,
    nowMs
  ) {
    const memberEpoch = group.members.get(request.memberId)?.memberEpoch ?? 0
    const isOlder = request.memberEpoch > 0 && request.memberEpoch < memberEpoch
    return heartbeat.call(this, group, isOlder ? { ...request, memberEpoch } : request, nowMs)
  })
  await expectFound('R17 zombie')
})

test('commits of any epoch', async () => {
  vi.spyOn(ConsumerGroup.prototype, 'checkCommit').mockReturnValue(null)
  await expectFound('R17 zombie')
})

test('a static member whose place is taken while it is there', async () => {
  const { staticMember } = ConsumerGroup.prototype
  vi.spyOn(ConsumerGroup.prototype, 'staticMember').mockImplementation(function (this: ConsumerGroup, instanceId) {
    const member = staticMember.call(this, instanceId)
    return member && { ...member, memberEpoch: -2 }
  })
  await expectFound('R17 fencing')
})

test('a member that is told the member id of another one', async () => {
  const { heartbeat } = ConsumerGroupManager.prototype
  let last = ''
  let count = 0
  vi.spyOn(ConsumerGroupManager.prototype, 'heartbeat').mockImplementation(function (
    this: ConsumerGroupManager,
    ...args
  ) {
    const decision = heartbeat.apply(this, args)
    const memberId = ++count % 10 === 0 && last !== '' ? last : decision.response.memberId
    last = decision.response.memberId
    return { ...decision, response: { ...decision.response, memberId } }
  })
  await expectFound('R17 identity')
})

test('members that do not give up what they must, and stay', async () => {
  vi.spyOn(MemberTimeouts.prototype, 'expectRevocation').mockImplementation(() => {})
  await expectFound('R17 settled')
})

test('members that are not missed after a restart', async () => {
  vi.spyOn(MemberTimeouts.prototype, 'onGroupLoaded').mockImplementation(() => {})
  await expectFound('R17 settled')
})

test('members that are never missed', async () => {
  vi.spyOn(MemberTimeouts.prototype, 'restartSessionTimeout').mockImplementation(() => {})
  await expectFound('R17 settled')
})

test('an assignment that its member is never told', async () => {
  const { heartbeat } = ConsumerGroupManager.prototype
  let count = 0
  vi.spyOn(ConsumerGroupManager.prototype, 'heartbeat').mockImplementation(function (
    this: ConsumerGroupManager,
    ...args
  ) {
    const decision = heartbeat.apply(this, args)
    const { response } = decision
    if (response.assignment === null || ++count % 5 !== 0) return decision
    return { ...decision, response: { ...response, assignment: null } }
  })
  await expectFound('R17 settled')
})

test('a classic group that loses its assignments in the upgrade', async () => {
  const { consumerHeartbeat } = GroupShard.prototype
  vi.spyOn(GroupShard.prototype, 'consumerHeartbeat').mockImplementation(function (this: GroupShard, ...args) {
    const group = this.find(args[0])
    if (group?.type === 'classic') for (const member of group.members.values()) member.assignment = Buffer.alloc(0)
    return consumerHeartbeat.apply(this, args)
  })
  await expectFound('R17 owner', { protocol: 'mixed' })
})

test('a member that goes on with what it has said that it has given up', async () => {
  class Greedy extends ConsumerMemberActor {
    readonly #kept = new Set<string>()

    override get belief(): MemberView {
      const belief = super.belief
      for (const partition of belief.partitions) this.#kept.add(partition)
      return { ...belief, partitions: [...this.#kept] }
    }
  }
  await expectFound('R17 use', { make: (of, around) => new Greedy(of, around) })
})
