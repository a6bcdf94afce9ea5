// The testkit's part inside a broker's process. Only the testkit creates one, so a production broker has none of this.
import { Broker, type BrokerOptions, localAdmin } from '@streambus/broker'
import { type ClusterCommands, clusterCommands } from './cluster-commands.ts'
import type { AgentContext, AgentHost, AgentState } from './context.ts'
import { type GroupCommands, groupCommands } from './group-commands.ts'
import { type RecordCommands, recordCommands } from './record-commands.ts'
import { type SetupCommands, setupCommands } from './setup-commands.ts'

/** Arguments and results are structured-cloneable, because the broker may be another process. */
export interface AgentCommands extends ClusterCommands, SetupCommands, GroupCommands, RecordCommands {}

export interface Agent {
  readonly broker: Broker
  readonly commands: AgentCommands
}

/** Creates the broker, not started, with the agent's hooks. An agent lasts for one run of its broker. */
export function createAgent(options: BrokerOptions, host: AgentHost, _state: AgentState): Agent {
  const broker = new Broker(options)
  const parts = (): ReturnType<AgentContext['parts']> => {
    if (broker.parts === null) throw new Error('the broker is not running')
    return broker.parts
  }
  const context: AgentContext = {
    nodeId: options.config.values['node.id'],
    config: options.config,
    host,
    parts,
    admin: () => parts() && localAdmin(broker, options.clock, options.log)
  }
  return {
    broker,
    commands: {
      ...clusterCommands(context),
      ...setupCommands(context, broker.metrics),
      ...groupCommands(context),
      ...recordCommands(context)
    }
  }
}
