// Runs a spawned test broker: the process of `streambus start`, with an agent that the test process calls over IPC.
import { type LocalAdmin, runBroker } from '@streambus/broker'
import { openChannel } from '../rig/channel.ts'
import { createAgent } from './agent.ts'
import type { AgentHost } from './context.ts'

/** Resolves with the exit code. `applyFile`: a resource file. */
export async function runChild(applyFile: string | undefined): Promise<number> {
  const commands = {}
  const host = openChannel<AgentHost>(process, commands)
  const state = await host.state()
  const onStarted = async (admin: LocalAdmin): Promise<void> => {
    if (applyFile === undefined) return
    const { applyToBroker, checkedSpec } = await import('../apply-file.ts')
    await applyToBroker(await checkedSpec(applyFile), admin)
  }
  return runBroker({
    onStarted,
    createBroker(options) {
      const agent = createAgent(options, host, state)
      Object.assign(commands, agent.commands)
      return agent.broker
    }
  })
}
