// Registers the share group scenarios for one client. They run concurrently, each with its own topic and group.
import { afterAll, describe, inject, test } from 'vitest'
import { LineProcess } from '../groups/line-process.ts'
import { EXTENSION_SCENARIOS } from './extension-scenarios.ts'
import { KAFKA_SCENARIOS } from './kafka-scenarios.ts'
import { Member } from './member.ts'
import type { Ability, Scenario } from './scenario.ts'
import { hasExtensions, ShareStage } from './stage.ts'

/** `command` starts a program of workers/, or is the reason why the client cannot run here. */
export async function runShareScenarios(
  client: string,
  command: readonly string[] | string,
  abilities: readonly Ability[]
): Promise<void> {
  if (typeof command === 'string') {
    console.log(`SKIPPED share groups, ${client}: ${command}`)
    test.skip(`share groups, ${client} (${command})`)
    return
  }
  const bootstrap = inject('bootstrap')
  const open = async (): Promise<LineProcess> => {
    const host = await LineProcess.open([...command, bootstrap])
    if (host === null) throw new Error(`${command.join(' ')} does not start`)
    return host
  }
  const shared = await open()
  afterAll(() => shared.close())

  const play = (scenario: Scenario): Promise<void> => {
    const name = `share-${client}-${scenario.title.split(' ', 1)[0]}-${inject('run')}`
    return ShareStage.run({ ...scenario, bootstrap, name }, stage =>
      scenario.run({
        stage,
        join: (options, host = shared) => Member.join(host, stage, options),
        newHost: async () => stage.cleanup.adopt(await open(), host => host.kill())
      })
    )
  }
  const scenarios = [...KAFKA_SCENARIOS, ...EXTENSION_SCENARIOS]
  const supported = (await hasExtensions(bootstrap)) ? scenarios : KAFKA_SCENARIOS
  describe.concurrent(`share groups, ${shared.version}`, () => {
    for (const scenario of scenarios) {
      const isAble = scenario.needs === undefined || abilities.includes(scenario.needs)
      test.runIf(isAble && supported.includes(scenario))(scenario.title, () => play(scenario))
    }
  })
}
