// Faults that change the cluster's state, such as leader moves. Each call waits until its fault has taken effect.

import { nodeClock } from '@streambus/base/node'
import type { AgentCommands } from '../agent/agent.ts'
import type { BrokerState, CoordinatorKey, PartitionState } from '../agent/faults/cluster-fault-commands.ts'
import { Pending, retryWhilePending } from '../direct/poll.ts'
import type { Rig } from '../rig/rig.ts'
import { canReach } from './fault-state.ts'
import type { FaultHandle } from './types.ts'

const POLL_OPTIONS = { timeoutMs: 60_000, intervalMs: 10 }

interface Node extends BrokerState {
  readonly agent: AgentCommands
}

export class ClusterFaults {
  readonly #rig: Rig

  constructor(rig: Rig) {
    this.#rig = rig
  }

  async rebalance(group: string): Promise<void> {
    const key = { type: 'groups', key: group } as const
    const action = `rebalance group ${group}`
    const rebalanceStart = await this.#onCoordinator(action, key, agent => agent.startRebalance(group))
    if (rebalanceStart === 'no-members') throw new Error(`cannot ${action}: it has no members`)
    if (rebalanceStart === 'share') throw new Error(`cannot ${action}: a share group has no rebalances`)
    if (rebalanceStart === 'classic') return
    // A dead member never revokes its partitions, so limit how long the other members stay without an assignment.
    const untilMs = nodeClock.monotonicMs() + POLL_OPTIONS.timeoutMs / 2
    await this.#onCoordinator(action, key, async agent => {
      const isDone = await agent.finishRebalance(group, rebalanceStart.epoch, nodeClock.monotonicMs() > untilMs)
      return isDone || new Pending('a member has not sent a heartbeat')
    })
  }

  async fenceProducer(id: string): Promise<void> {
    const action = `fence producer ${id}`
    const isKnown = await this.#onCoordinator(action, { type: 'transactions', key: id }, agent => agent.fence(id))
    if (!isKnown) throw new Error(`cannot ${action}: no producer has used this transactional id`)
  }

  moveLeader(topic: string, partition: number): Promise<number> {
    return this.#move(`move the leader of partition ${partition} of ${topic}`, topic, partition)
  }

  async moveCoordinator(key: CoordinatorKey): Promise<number> {
    const action = `move the coordinator of ${key.key}`
    const { topic, partition } = await retryAction(action, async () => {
      const [{ agent }] = await this.#requireMajority(action)
      return (await agent.coordinatorPartition(key)) ?? new Pending('its internal topic cannot be created')
    })
    const nodeId = await this.#move(action, topic, partition)
    await this.#onCoordinator(action, key, async () => true)
    return nodeId
  }

  async fillDisk(nodeIds: readonly number[] | null): Promise<FaultHandle> {
    const { faults } = this.#rig
    if (nodeIds !== null) this.#checkNodeIds('fill the disk', nodeIds)
    await faults.change({ fullDisks: [...faults.state.fullDisks, nodeIds] })
    let isCleared = false
    return {
      async clear() {
        const index = isCleared ? -1 : faults.state.fullDisks.indexOf(nodeIds)
        isCleared = true
        if (index >= 0) await faults.change({ fullDisks: faults.state.fullDisks.toSpliced(index, 1) })
      }
    }
  }

  async partition(side: readonly number[]): Promise<FaultHandle> {
    const { faults } = this.#rig
    const action = 'partition the network'
    const { addresses } = faults.state
    this.#checkNodeIds(action, side)
    if (addresses.size === 1) throw new Error(`cannot ${action}: there is only one broker; use startCluster`)
    if ([...addresses.keys()].every(nodeId => side.includes(nodeId))) {
      throw new Error(`cannot ${action}: no broker is left for the other side`)
    }
    await faults.change({ partitions: [...faults.state.partitions, side] })
    await this.#waitForFencing(action)
    const remove = (): Promise<void> =>
      faults.change({ partitions: faults.state.partitions.filter(other => other !== side) })
    return { clear: () => this.heal(remove) }
  }

  /** Runs `change`. If it heals a network partition, waits until the brokers have rejoined. */
  async heal(change: () => Promise<void>): Promise<void> {
    const wasPartitioned = this.#rig.faults.state.partitions.length > 0
    await change()
    if (wasPartitioned) await this.#waitForFencing('heal the partition')
  }

  /** Waits until the majority side is unfenced and unreachable brokers are fenced. Does not wait without a quorum. */
  #waitForFencing(action: string): Promise<true> {
    return retryAction(action, async () => {
      const side = this.#majoritySide(await this.#nodes())
      for (const { nodeId, brokers } of side) {
        for (const { nodeId: peerId, isFenced } of brokers) {
          const isUnreachable = !canReach(this.#rig.faults.state, nodeId, peerId)
          if (isUnreachable && !isFenced) return new Pending(`broker ${peerId} is not fenced`)
          if (isFenced && side.some(node => node.nodeId === peerId)) return new Pending(`broker ${peerId} is fenced`)
        }
      }
      return true
    })
  }

  async #move(action: string, topic: string, partition: number): Promise<number> {
    const stateOn = ({ agent }: Node): Promise<PartitionState | null> => agent.partitionState(topic, partition)
    let formerLeader = -1
    return retryAction(action, async () => {
      const nodes = await this.#requireMajority(action)
      if (nodes[0].brokers.length === 1) throw new Error(`cannot ${action}: there is only one broker; use startCluster`)
      const states = await Promise.all(nodes.map(node => stateOn(node).catch(() => null)))
      const knownStates = states.filter(state => state !== null)
      const [state] = knownStates.sort((a, b) => b.partitionEpoch - a.partitionEpoch)
      if (state === undefined) throw new Error(`cannot ${action}: the partition does not exist`)
      if (state.replicas.length === 1) throw new Error(`cannot ${action}: the partition has only one replica`)
      if (state.isReassigning) return new Pending('the partition is being reassigned')
      if (state.leader < 0) return new Pending('the partition has no leader')
      if (formerLeader < 0) formerLeader = state.leader
      if (state.leader !== formerLeader) {
        const isLeaderReady =
          states.every(other => other?.leader === state.leader) && knownStates.some(other => other.isLocalLeader)
        return isLeaderReady ? state.leader : new Pending(`broker ${state.leader} has not taken over`)
      }
      // Start after the former leader in the replica list, so that repeated moves cycle through all replicas.
      const index = state.replicas.indexOf(formerLeader)
      const otherReplicas = [...state.replicas.slice(index + 1), ...state.replicas.slice(0, index)]
      const runningReplicas = otherReplicas.filter(nodeId => nodes.some(node => node.nodeId === nodeId))
      if (runningReplicas.length === 0) throw new Error(`cannot ${action}: no other replica is running and reachable`)
      const eligibleReplicas = runningReplicas.filter(id =>
        nodes[0].brokers.some(({ nodeId, isFull }) => nodeId === id && !isFull)
      )
      if (eligibleReplicas.length === 0) throw new Error(`cannot ${action}: the disks of the other replicas are full`)
      const target = eligibleReplicas.find(nodeId => state.isr.includes(nodeId))
      if (target === undefined) return new Pending('no other replica is in the ISR')
      const replicas = [target, ...otherReplicas.filter(nodeId => nodeId !== target), formerLeader]
      return new Pending(await nodes[0].agent.electFirst(topic, partition, replicas).catch(String))
    })
  }

  /** Retries `run` while the coordinator is moving or loading. */
  #onCoordinator<T>(
    action: string,
    key: CoordinatorKey,
    run: (agent: AgentCommands) => Promise<T | Pending>
  ): Promise<T> {
    return retryAction(action, async () => {
      const nodes = await this.#requireMajority(action)
      try {
        await nodes[0].agent.coordinatorPartition(key)
        for (const { agent } of nodes) if (await agent.isCoordinator(key)) return await run(agent)
        return new Pending('the coordinator is not available')
      } catch (error) {
        return new Pending((error as Error).message)
      }
    })
  }

  #checkNodeIds(action: string, nodeIds: readonly number[]): void {
    const { addresses } = this.#rig.faults.state
    const unknownId = nodeIds.find(nodeId => !addresses.has(nodeId))
    if (unknownId === undefined) return
    const knownIds = [...addresses.keys()].sort((a, b) => a - b).join(', ')
    throw new Error(`cannot ${action}: there is no broker ${unknownId}; the node ids are ${knownIds}`)
  }

  async #nodes(): Promise<Node[]> {
    const stateRequests = this.#rig.agents.map(async agent => ({ ...(await agent.brokerState()), agent }))
    return (await Promise.allSettled(stateRequests)).flatMap(result =>
      result.status === 'fulfilled' ? [result.value] : []
    )
  }

  /** The brokers that reach a majority of the voters. */
  #majoritySide(nodes: readonly Node[]): Node[] {
    const { state } = this.#rig.faults
    return nodes.filter(({ nodeId, voters }) => {
      const reachableVoters = nodes.filter(
        other => voters.includes(other.nodeId) && canReach(state, nodeId, other.nodeId)
      )
      return reachableVoters.length * 2 > voters.length
    })
  }

  async #requireMajority(action: string): Promise<[Node, ...Node[]]> {
    const [first, ...rest] = this.#majoritySide(await this.#nodes())
    if (first === undefined) throw new Error(`cannot ${action}: too few brokers are running and connected for a quorum`)
    return [first, ...rest]
  }
}

function retryAction<T>(action: string, attempt: () => Promise<T | Pending>): Promise<T> {
  return retryWhilePending(`cannot ${action} within`, POLL_OPTIONS, attempt)
}
