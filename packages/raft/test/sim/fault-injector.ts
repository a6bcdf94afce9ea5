// Injects faults and operator actions into a simulation.

import type { Random } from '../../../../tests/sim/kit/random.ts'
import type { Membership, NodeId } from '../../src/core/entry.ts'
import type { MembershipChange } from '../../src/core/membership.ts'
import type { Cluster } from './cluster.ts'
import type { SimProcess } from './process.ts'
import type { Rates } from './swarm.ts'

const PROCESSES_MAX = 9

export class FaultInjector {
  readonly #sim: Cluster
  readonly #random: Random
  #isStopped = false

  constructor(sim: Cluster) {
    this.#sim = sim
    this.#random = sim.random.fork('trouble')
  }

  start(): void {
    for (const [kind, rate] of Object.entries(this.#sim.swarm.rates)) {
      if (rate > 0) this.#schedule(kind as keyof Rates, rate)
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  #schedule(kind: keyof Rates, rate: number): void {
    this.#sim.events.after(this.#random.between(1, Math.ceil(2_000 / rate)), () => {
      if (this.#isStopped) return
      this.#inject(kind)
      this.#schedule(kind, rate)
    })
  }

  #inject(kind: keyof Rates): void {
    const process = this.#random.pick([...this.#sim.processes.values()])
    switch (kind) {
      case 'kill':
        return process.end('killed')
      case 'power':
        return process.end('without power')
      case 'blackout':
        for (const each of this.#sim.processes.values()) each.end('without power')
        return
      case 'pause':
        return process.pause(this.#random.between(10, 600))
      case 'partition':
        return this.#partition()
      case 'isolation':
        return this.#isolate(this.#sim.leader?.id ?? process.id)
      case 'oneWay':
        return this.#cutFor([[process.id, this.#random.pick([...this.#sim.processes.keys()])]])
      case 'stall':
        return this.#sim.stallDisks(this.#random.between(10, 500))
      case 'rot':
        if (this.#mayLose(process)) process.rot()
        return
      case 'loss':
        if (this.#mayLose(process)) process.loseDisk()
        return
      case 'membership':
        return this.#changeMembership()
      case 'transfer':
        return this.#sim.leader?.run(driver => {
          this.#sim.print(() => `${driver.raft.id} is told to hand over`)
          driver.raft.transferLeadership(this.#random.chance(0.5) ? null : process.id)
          driver.work()
        })
      case 'snapshot':
        return process.run(driver => driver.takeSnapshot())
      case 'suspicion':
        return process.run(driver => {
          const { leader } = driver.raft
          if (leader !== null) this.#sim.gone(driver, leader)
        })
    }
  }

  #partition(): void {
    const ids = [...this.#sim.processes.keys()]
    const side = new Set(ids.filter(() => this.#random.chance(0.5)))
    const links = ids.flatMap(from => ids.map((to): [NodeId, NodeId] => [from, to]))
    this.#cutFor(links.filter(([from, to]) => side.has(from) !== side.has(to)))
  }

  #isolate(id: NodeId): void {
    const others = [...this.#sim.processes.keys()].filter(other => other !== id)
    this.#cutFor(
      others.flatMap((other): [NodeId, NodeId][] => [
        [other, id],
        [id, other]
      ])
    )
  }

  #cutFor(links: readonly (readonly [NodeId, NodeId])[]): void {
    const ms = this.#random.between(20, 1_000)
    this.#sim.print(() => `for ${ms} ms nothing passes ${links.map(([from, to]) => `${from} → ${to}`).join(', ')}`)
    for (const [from, to] of links) this.#sim.network.cut(from, to)
    this.#sim.events.after(ms, () => {
      for (const [from, to] of links) this.#sim.network.restore(from, to)
    })
  }

  /** Only a minority of the voters may lose data, because no algorithm survives more. */
  #mayLose(process: SimProcess): boolean {
    if (process.hasLostData || process.driver === null) return false
    for (const other of this.#sim.processes.values()) {
      // A stopped node may have a membership that no other node knows.
      if (other.isLost) continue
      if (other.driver === null) return false
      const { voters } = other.driver.raft.membership
      const lostCount = voters.filter(({ id }) => id === process.id || this.#hasLostData(id)).length
      if (lostCount * 2 >= voters.length && voters.length > 0) return false
    }
    return true
  }

  #hasLostData(id: NodeId): boolean {
    return this.#sim.processes.get(id)?.hasLostData ?? false
  }

  #changeMembership(): void {
    // Choose the change when the leader runs it, as an operator checks the cluster before removing a member.
    this.#sim.leader?.run(driver => {
      const change = this.#chooseChange(driver.raft.membership)
      if (change === null) return
      const outcome = driver.raft.changeMembership(change)
      const who = 'member' in change ? change.member.id : change.id
      const what = typeof outcome === 'string' ? outcome : 'begun'
      this.#sim.print(() => `${driver.raft.id} is to ${change.kind} ${who}: ${what}`)
      driver.work()
    })
  }

  #chooseChange({ voters, learners }: Membership): MembershipChange | null {
    const lostVoter = voters.find(({ id }) => this.#hasLostData(id))
    const learner = learners.find(({ id }) => !this.#hasLostData(id))
    if (learner !== undefined && this.#random.chance(0.7)) return { kind: 'promote', id: learner.id }
    if (lostVoter !== undefined) return { kind: 'remove', id: lostVoter.id }
    if (voters.length > 1 && this.#random.chance(0.5)) {
      return { kind: this.#random.chance(0.5) ? 'remove' : 'demote', id: this.#random.pick(voters).id }
    }
    const members = [...voters, ...learners].map(({ id }) => id)
    const spare = [...this.#sim.processes.values()].find(({ id, isLost }) => !isLost && !members.includes(id))
    if (spare === undefined && this.#sim.processes.size >= PROCESSES_MAX) return null
    const { id } = spare ?? this.#sim.addProcess()
    return { kind: 'add-learner', member: { id, address: '' } }
  }
}
