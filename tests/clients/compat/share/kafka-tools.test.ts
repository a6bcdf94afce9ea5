import { describe, expect, inject, test } from 'vitest'
import { noTools, type ToolName, tool, toolOutput } from '../tools.ts'
import { RawMember } from './raw-member.ts'
import { reaches } from './scenario.ts'
import { jobs, ShareStage } from './stage.ts'

const bootstrap = inject('bootstrap')
if (noTools !== null) console.log(`SKIPPED share groups, Kafka's tools: ${noTools}`)

/** Runs `scenario` on a topic with 20 jobs. */
function withJobs(name: string, scenario: (stage: ShareStage) => Promise<void>): Promise<void> {
  return ShareStage.run({ bootstrap, name: `share-tools-${name}-${inject('run')}` }, async stage => {
    await stage.produce(jobs(20))
    await scenario(stage)
  })
}

/** The output, with single spaces between columns. */
async function run(name: ToolName, line: string): Promise<string> {
  return (await tool(name, ['--bootstrap-server', bootstrap, ...line.split(' ')])).replaceAll(/ +/g, ' ')
}

describe.skipIf(noTools !== null)("share groups, Kafka's own tools", () => {
  test('console-share-consumer prints each job with its delivery count', () =>
    withJobs('console', async stage => {
      const format = '--formatter-property print.delivery=true'
      const printed = await run(
        'console-share-consumer',
        `--topic ${stage.name} --group ${stage.name} --max-messages 20 ${format}`
      )
      expect(printed.match(/^Delivery.*/gm)).toEqual(Array.from({ length: 20 }, (_, i) => `Delivery:1\tjob ${i}`))
      await reaches(stage, 20)
    }))

  test('share-consumer-perf-test and verifiable-share-consumer consume every job', () =>
    withJobs('perf', async stage => {
      const { name } = stage
      const printed = await run(
        'share-consumer-perf-test',
        `--topic ${name} --group ${name} --num-records 20 --timeout 60000`
      )
      expect(printed).toMatch(/, 20, /)
      await reaches(stage, 20)
      await stage.produce(jobs(5))
      const how = '--max-messages 5 --acknowledgement-mode sync'
      const events = await run('verifiable-share-consumer', `--topic ${name} --group-id ${name} ${how}`)
      expect(events).toMatch(/"name":"offsets_acknowledged","count":5,.*"success":true/)
      await reaches(stage, 25)
    }))

  test('share-groups and groups list and describe a group with a member', () =>
    withJobs('live', async stage => {
      const { name } = stage
      const member = await RawMember.join(stage)
      await member.acquire(20)
      await member.acknowledge([
        [0, 4, 1],
        [10, 11, 1]
      ])
      const shareGroups = async (line: string): Promise<string> => {
        await member.heartbeat()
        return run('share-groups', line)
      }
      expect(await shareGroups('--list --state')).toContain(`${name} Stable`)
      expect(await run('groups', '--list --share')).toContain(`${name} Share share`)
      expect(await shareGroups(`--describe --group ${name}`)).toMatch(new RegExp(`${name} ${name} 0 [05] 13`))
      expect(await shareGroups(`--describe --group ${name} --members`)).toContain(
        `${member.memberId} /127.0.0.1 compat 1 ${name}:0`
      )
      expect(await shareGroups(`--describe --group ${name} --state`)).toMatch(/\(\d+\) Stable 1/)
      const deletion = ['--bootstrap-server', bootstrap, '--delete', '--group', name]
      expect(await toolOutput('share-groups', deletion)).toMatch(/not EMPTY|GroupNotEmptyException/)
    }))

  test('share-groups resets and deletes the offsets of an empty group, and deletes it', () =>
    withJobs('empty', async stage => {
      const { name } = stage
      const member = await RawMember.join(stage)
      await member.acquire(20)
      await member.acknowledge([[0, 19, 1]], { shareSessionEpoch: -1 })
      await member.heartbeat({ memberEpoch: -1 })
      const reset = `--reset-offsets --group ${name} --topic ${name} --to-earliest`
      expect(await run('share-groups', `${reset} --dry-run`)).toContain(`${name} ${name} 0 0`)
      await reaches(stage, 20)
      await run('share-groups', `${reset} --execute`)
      await reaches(stage, 0, 20)
      expect(await run('share-groups', `--delete-offsets --group ${name} --topic ${name}`)).toContain(
        `${name} Successful`
      )
      await reaches(stage, -1, -1)
      expect(await run('share-groups', `--delete --group ${name}`)).toContain('was successful')
      expect(await run('share-groups', '--list')).not.toContain(name)
    }))
})
