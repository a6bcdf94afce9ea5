// One broker of a test cluster, in its own process or in this one, that can be stopped and restarted.
import { catchUpWithTime } from './advance-time.ts'
import type { AgentCommands } from './agent/agent.ts'
import { type BrokerNode, urlsOf } from './setup/broker-node.ts'
import { ProcessNode } from './setup/process-node.ts'
import { pollUntil, type Setup } from './setup/setup.ts'

export interface ClusterBroker {
  readonly nodeId: number
  /** The address for clients, as 'host:port'. It does not change on restart. */
  readonly bootstrap: string
  /** 'http://host:port' of the admin port. */
  readonly adminUrl: string
  /** The HTTP gateway's URL if `config` has `http.listener`, or else ''. */
  readonly httpUrl: string
  /** False if the broker is stopped or paused. */
  readonly isRunning: boolean
  /**
   * Undefined for a broker that is in memory or stopped.
   * @internal
   */
  readonly pid?: number | undefined
  /** @internal */
  readonly agent: AgentCommands | null
  /** Like `kill -9`. Does nothing if the broker is not running. */
  kill(): Promise<void>
  /** Graceful shutdown: leadership has moved when this resolves. Does nothing if the broker is not running. */
  stop(): Promise<void>
  /** Freezes the process and leaves its connections open, like a hung machine. Not with `memory` or on Windows. */
  pause(): Promise<void>
  /**
   * Restarts the broker on its data after `kill` or `stop`, or resumes it after `pause`. Resolves when it is ready, and
   * rejects if it exits first.
   */
  start(): Promise<void>
}

/** @internal */
export function clusterBroker(nodeId: number, node: BrokerNode, setup: Setup): ClusterBroker {
  const { kafka, adminUrl, httpUrl } = urlsOf(node)
  const processNode = node instanceof ProcessNode ? node : null
  return {
    nodeId,
    bootstrap: kafka.join(','),
    adminUrl,
    httpUrl,
    get agent() {
      return node.agent
    },
    get pid() {
      return node.isRunning ? processNode?.pid : undefined
    },
    get isRunning() {
      return node.isRunning && processNode?.isPaused !== true
    },
    kill: () => node.kill(),
    stop: () => node.stop(),
    async pause() {
      if (processNode === null) {
        throw new Error(
          'an in-memory broker shares this process and cannot be paused: start the cluster without `memory`'
        )
      }
      processNode.pause()
    },
    async start() {
      if (processNode?.isPaused !== true) return setup.restart(node)
      processNode.resume()
      await waitUntilUnfenced(setup, processNode, nodeId)
      if (node.agent !== null) await catchUpWithTime(setup.rig, node.agent)
    }
  }
}

/** Waits until the broker is unfenced, but not for a quorum: the test may be about to resume the other brokers. */
async function waitUntilUnfenced({ rig }: Setup, node: ProcessNode, nodeId: number): Promise<void> {
  await pollUntil(`broker ${nodeId} was not unfenced`, async () => {
    // If the broker does not respond, it may have exited while it was paused.
    const isResponding = await node.agent?.nodeId().then(
      () => true,
      () => false
    )
    node.throwIfExited()
    const isFenced = await Promise.any(rig.agents.map(agent => agent.isFenced(nodeId))).catch(() => false)
    return isFenced || isResponding !== true ? null : true
  })
}
