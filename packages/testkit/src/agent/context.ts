// The context and state types shared by the commands of an agent, the testkit's code inside a broker.
import type { TimeSkip } from '@streambus/base'
import type { Broker, Config, LocalAdmin } from '@streambus/broker'
import type { FaultHost, FaultState } from '../faults/fault-state.ts'

/** The active faults and the `advanceTime` jumps that a broker receives when it starts. Structured-cloneable. */
export interface AgentState {
  readonly faults: FaultState
  readonly timeSkips: TimeSkip[]
}

/** The test process, as an agent sees it. Arguments and results are structured-cloneable. */
export interface AgentHost extends FaultHost {
  state(): Promise<AgentState>
}

export interface AgentContext {
  readonly nodeId: number
  /** The broker's static configuration. */
  readonly config: Config
  readonly host: AgentHost
  /** Returns the broker's internal components. Throws unless the broker is running. */
  parts(): NonNullable<Broker['parts']>
  /** Returns an admin client that bypasses listeners and ACLs. Throws unless the broker is running. */
  admin(): LocalAdmin
}
