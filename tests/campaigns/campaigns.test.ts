// The schedule, the report and the child processes of `npm run test:long all`.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import net from 'node:net'
import { tempDir } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { CATALOGS } from '../../tools/script-catalog.ts'
import { hasProgram } from '../delivery/stack/files.ts'
import { FAULTS } from '../faults/failover/faults.ts'
import { runProcess } from './campaign-process.ts'
import { CAMPAIGNS, type Campaign } from './campaigns.ts'
import { hashOf, isDue, PASSED_FILE, recordRun } from './periodic.ts'
import { rowOf, summaryOf } from './report.ts'
import { gateCampaigns, type Result, runCampaigns, type Schedule, smokeCampaigns } from './schedule.ts'

type Behavior = { seconds?: number; end?: number; output?: string }

const ROOT = `${import.meta.dirname}/../..`
const SIM: Campaign = { name: 'sim', args: '--seed SEED --seeds SIZE', seconds: 10, size: [1, 60], isAlone: true }
const FIXED: Campaign = { name: 'fixed', seconds: 90, isAlone: true }

async function simulate(schedule: Partial<Schedule>, behaviors: Record<string, Behavior> = {}) {
  const results: Record<string, Result> = { ...schedule.earlier }
  const commands: string[] = []
  const running = new Set<string>()
  const overlaps: string[] = []
  let now = 0
  await runCampaigns(
    { campaigns: [SIM, FIXED], seed: 7, budgetSeconds: 300, lanes: 1, earlier: {}, ...schedule },
    {
      env: { SUITE: '/a b' },
      nowSeconds: () => now,
      has: tool => tool === 'java',
      onResult: (name, result) => Object.assign(results, { [name]: result }),
      async run(name, words, secondsMax) {
        const { seconds = 1, end = 0, output = '' } = behaviors[name] ?? {}
        commands.push(words.join(' '))
        overlaps.push([...running.add(name)].join())
        await new Promise(setImmediate)
        running.delete(name)
        now += Math.min(seconds, secondsMax)
        return { end: seconds > secondsMax ? 'timeout' : end, output }
      }
    }
  )
  const rows = Object.entries(results).map(entry => rowOf(...entry).replace(/\s+/g, ' '))
  return { results, commands, overlaps, rows, now, ...summaryOf(Object.values(results)) }
}

test('every long test is a campaign', () => {
  const scripts = CATALOGS['test:long']?.scripts.map(({ name }) => name)
  expect(new Set(['all', 'gate', 'due', 'safety-sim', ...CAMPAIGNS.map(({ name }) => name.split(' ')[0])])).toEqual(
    new Set(scripts)
  )
  const faults = CAMPAIGNS.flatMap(({ name }) => name.split('failover --how ').slice(1))
  expect(faults.sort()).toEqual(Object.keys(FAULTS).sort())
  expect(CAMPAIGNS.filter(({ args = '', size }) => args.includes('SIZE') !== (size !== undefined))).toEqual([])
})

test('each campaign is in exactly one part', () => {
  const place = tempDir('parts')
  onTestFinished(() => place.remove())
  const names = ['1/2', '2/2'].map(part => {
    const args = [`${import.meta.dirname}/main.ts`, '--part', part, '--minutes', '0.001', '--dir', place.path]
    spawnSync(process.execPath, args)
    return Object.keys(JSON.parse(fs.readFileSync(`${place.path}/results.json`, 'utf8')).results)
  })
  expect(names.flat().sort()).toEqual(CAMPAIGNS.map(({ name }) => name).sort())
}, 60_000)

test('a campaign with a size gets the time that the others leave', async () => {
  expect(await simulate({})).toMatchObject({ commands: ['sim --seed 7 --seeds 101', 'fixed'], exitCode: 0 })
})

test('campaigns share the lanes, longest first, unless they need the machine alone', async () => {
  const campaigns = [SIM, FIXED, ...[1, 2, 3].map(seconds => ({ name: `c${seconds}`, seconds }))]
  expect((await simulate({ campaigns, lanes: 2 })).overlaps).toEqual(['c3', 'c3,c2', 'c2,c1', 'sim', 'fixed'])
})

test('the gate has fixed sizes and no periodic campaign, and its estimates fit into 150 minutes', async () => {
  const campaigns = gateCampaigns([SIM, { ...FIXED, inputs: ['src'] }])
  expect((await simulate({ campaigns })).commands).toEqual(['sim --seed 7 --seeds 21'])
  const durations = gateCampaigns(CAMPAIGNS).map(({ seconds, isAlone }) => (isAlone ? seconds : seconds / 2))
  expect(durations.reduce((sum, seconds) => sum + seconds)).toBeLessThan(150 * 60)
})

test.skipIf(!hasProgram('git'))('a periodic campaign is due after a change to an input, or a failure', () => {
  const { path: root, remove } = tempDir('periodic')
  onTestFinished(remove)
  spawnSync('git', ['init', root])
  fs.cpSync(`${ROOT}/${PASSED_FILE}`, `${root}/${PASSED_FILE}`)
  const campaign = { ...FIXED, inputs: ['input*'] }
  const write = (file: string, text: string) => () => fs.writeFileSync(`${root}/${file}`, text)
  const run = (hasPassed: boolean) => () => recordRun(root, campaign, hasPassed)
  const steps = [write('input', 'a'), run(true), write('other', 'b'), write('input', 'b'), run(true), run(false)]
  expect(steps.map(step => step() ?? isDue(root, campaign))).toEqual([true, false, false, true, false, true])
  const inputs = [...new Set(CAMPAIGNS.flatMap(each => each.inputs ?? []))]
  const empty = hashOf(root, ['absent'])
  expect(inputs.filter(input => hashOf(ROOT, [input]) === empty)).toEqual([])
})

test('a failure has the command that replays it, and the other campaigns still run', async () => {
  const campaigns = [{ name: 'suite', args: '$SUITE --seed SEED', seconds: 1 }, FIXED]
  expect(await simulate({ campaigns }, { suite: { end: 2 } })).toMatchObject({
    rows: ["suite failed 1 s exit code 2; replay: npm run test:long suite -- '/a b' --seed 7", 'fixed passed 1 s'],
    exitCode: 1
  })
})

test('missing tools and skipped parts are named', async () => {
  const campaigns = [{ ...SIM, needs: ['java', 'go|java', 'a|b'] }, FIXED]
  expect(await simulate({ campaigns }, { fixed: { output: 'ok\nSKIP  no Docker\n' } })).toMatchObject({
    rows: ['sim not run needs a or b', 'fixed partial 1 s SKIP no Docker'],
    line: expect.stringContaining('0 passed, 0 failed, 1 partial, 1 not run'),
    exitCode: 3
  })
})

test.each([
  ['SKIP  no Docker', 0, []],
  ['SKIP  no Docker\nSKIPPED Java', 3, ['fixed']]
])('only optional parts may be skipped: %j', async (output, exitCode, repeated) => {
  const campaigns = [{ ...FIXED, optional: /Docker/ }]
  const first = await simulate({ campaigns }, { fixed: { output } })
  expect(first.exitCode).toBe(exitCode)
  expect((await simulate({ campaigns, earlier: first.results })).commands).toEqual(repeated)
})

test('a run that the budget has stopped is resumed with its size', async () => {
  const stopped = await simulate({}, { sim: { seconds: 1e9 } })
  const { results: earlier } = await simulate({ earlier: stopped.results, budgetSeconds: 5 })
  expect((await simulate({ earlier, budgetSeconds: 20 })).commands).toEqual(stopped.commands)
})

test.each([
  [100, 'fixed not run stopped before its end'],
  [1_000, 'fixed failed 660 s timeout; replay: npm run test:long fixed']
])('with a budget of %i s, an endless campaign is: %s', async (budgetSeconds, row) => {
  expect((await simulate({ campaigns: [FIXED], budgetSeconds }, { fixed: { seconds: 1e9 } })).rows).toEqual([row])
})

test('a resumed run repeats only the failure, with its size, and keeps it if there is no time', async () => {
  const { results: earlier } = await simulate({}, { sim: { end: 1 } })
  const resumed = await simulate({ earlier, budgetSeconds: 20 })
  expect(resumed).toMatchObject({ commands: ['sim --seed 7 --seeds 101'], exitCode: 0 })
  expect(await simulate({ earlier, budgetSeconds: 5 })).toMatchObject({ commands: [], exitCode: 1 })
})

test('every campaign gets a result within the budget, whatever they take', () =>
  fc.assert(
    fc.property(fc.nat(5_000), fc.array(fc.nat(2_000)), async (budgetSeconds, durations) => {
      const campaigns = durations.map((_, at) => ({ ...(at % 2 === 0 ? SIM : FIXED), name: `c${at}` }))
      const behaviors = Object.fromEntries(durations.map((seconds, at) => [`c${at}`, { seconds }]))
      const { rows, now } = await simulate({ campaigns, budgetSeconds }, behaviors)
      expect(rows).toHaveLength(durations.length)
      expect(Math.round(now)).toBeLessThanOrEqual(budgetSeconds)
    })
  ))

test('the smoke run has the shortest form of what needs no tool', async () => {
  const withTool = { ...FIXED, needs: ['go'] }
  const campaigns = smokeCampaigns([SIM, withTool, { ...withTool, name: 'clients', smoke: '--client node' }])
  expect((await simulate({ campaigns })).commands).toEqual(['sim --seed 7 --seeds 1', 'clients --client node'])
})

test.skipIf(process.platform === 'win32')('a stopped campaign has not passed, and leaves no process', async () => {
  const { path, remove } = tempDir('campaign')
  onTestFinished(remove)
  const limit = new AbortController()
  const closed = Promise.withResolvers()
  const server = net.createServer(socket => {
    socket.resume().on('close', closed.resolve)
    limit.abort()
  })
  onTestFinished(() => void server.close())
  server.listen(`${path}/socket`)
  fs.writeFileSync(
    `${path}/broker.cjs`,
    `process.on('SIGINT', () => {}); require('net').connect(__dirname + '/socket')`
  )
  const campaign = `process.on('SIGINT', () => process.exit(0)); console.log('up'); child_process.spawn(process.execPath, [process.argv[1]])`
  const exit = await runProcess(['-e', campaign, `${path}/broker.cjs`], `${path}/log`, limit.signal)
  expect(exit).toEqual({ end: 'timeout', output: 'up\n' })
  await closed.promise
})
