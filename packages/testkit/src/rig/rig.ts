// The brokers of one test setup as the test process sees them: one broker or a cluster, in this process or spawned.
import type { AgentCommands } from '../agent/agent.ts'
import type { AgentHost, AgentState } from '../agent/context.ts'
import { FaultBoard } from '../faults/fault-board.ts'

export interface RigNode {
  /** The commands that the testkit can run inside this broker. Null while it is starting, stopped or paused. */
  readonly agent: AgentCommands | null
}

/** The state that the test process keeps for its brokers, across their restarts. */
export class Rig {
  /** The brokers, ordered by node id. */
  readonly nodes: RigNode[] = []
  readonly faults = new FaultBoard(() => this.agents)
  readonly state: AgentState = { faults: this.faults.state, timeSkips: [] }
  /** Resolves when the last call of `advanceTime` has ended. */
  advancing: Promise<void> = Promise.resolve()
  /** The functions of the test process that agents can call. */
  readonly host: AgentHost = { ...this.faults.host, state: async () => this.state }

  /** The agents of the running brokers. */
  get agents(): AgentCommands[] {
    return this.nodes.flatMap(({ agent }) => agent ?? [])
  }

  /** The agent of any running broker. Throws if no broker is running. */
  get anyAgent(): AgentCommands {
    const [agent] = this.agents
    if (agent === undefined) throw new Error('no broker is running')
    return agent
  }
}
