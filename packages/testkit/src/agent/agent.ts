// The agent, which executes testkit commands inside a broker's process. Production brokers have no agent.
import { type Broker, type BrokerOptions, localAdmin } from '@streambus/broker'
import type { AgentContext, AgentHost, AgentState } from './context.ts'
import { clusterFaultCommands } from './faults/cluster-fault-commands.ts'
import { FaultAgent } from './faults/fault-agent.ts'
import { groupCommands } from './group-commands.ts'
import { queueRetentionCommands } from './queue-retention.ts'
import { recordCommands } from './record-commands.ts'
import { resetCommands } from './reset-commands.ts'
import { clusterCommands, setupCommands } from './setup-commands.ts'
import { CatchingUpBroker, SkippedTime, timeCommands } from './time-commands.ts'

/** The agent's commands. Arguments and results are structured-cloneable, because calls may use IPC. */
export type AgentCommands = Agent['commands']
export type Agent = ReturnType<typeof createAgent>

/** Creates the broker, not started, with the agent's hooks. An agent lasts for one run of its broker. */
export function createAgent(options: BrokerOptions, host: AgentHost, state: AgentState) {
  const time = new SkippedTime(options, state.timeSkips)
  const faults: FaultAgent = new FaultAgent({ ...options, host, state: state.faults, parts: () => broker.parts })
  const broker: Broker = new CatchingUpBroker({ ...options, testHooks: faults.hooks }, time)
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
      ...clusterFaultCommands(context),
      ...faults.commands,
      ...setupCommands(context, broker.metrics),
      ...timeCommands(context, time),
      ...queueRetentionCommands(context, time.clock),
      ...groupCommands(context),
      ...recordCommands(context),
      ...resetCommands(context)
    }
  }
}
