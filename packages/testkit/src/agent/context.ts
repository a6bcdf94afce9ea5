// What the commands of an agent share.
import type { TimeSkip } from '@streambus/base'
import type { Broker, Config, LocalAdmin } from '@streambus/broker'
import type { FaultHost, FaultState } from '../faults/fault-state.ts'

/** What a broker must know when it starts or restarts. Structured-cloneable. */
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
  /** Throws unless the broker is running. */
  parts(): NonNullable<Broker['parts']>
  /** Requests that bypass listeners and ACLs. Throws unless the broker is running. */
  admin(): LocalAdmin
}
