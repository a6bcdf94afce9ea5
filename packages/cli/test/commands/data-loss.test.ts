// Tests the confirmation of changes that remove records, and deletion protection in the CLI.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { type StartOptions, startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../src/program.ts'
import { type RunOptions, run, TERMINAL } from '../fake-io.ts'

const DAY_MS = 86_400_000

/** `orders` retains everything, and `clicks` has the default of 7 days. Each has four records of different ages. */
async function started(config: StartOptions['config'] = {}) {
  const broker = await startBroker({
    memory: true,
    config,
    topics: { orders: { config: { 'retention.ms': '-1' } }, clicks: {}, empty: {} }
  })
  onTestFinished(() => broker.stop())
  const aged = (days: number) => ({ key: 'k', value: 'v', timestamp: Date.now() - days * DAY_MS })
  await broker.produce('orders', [10, 5, 3, 0].map(aged))
  await broker.produce('clicks', [6, 5, 0, 0].map(aged))
  const script = (line: string, options?: RunOptions) =>
    run(['-b', broker.bootstrap, '--admin', broker.adminUrl, ...line.split(' ')], options)
  return {
    script,
    terminal: (line: string, input = 'n') => script(line, { ...TERMINAL, stdin: Buffer.from(`${input}\n`) }),
    state: async () => (await script('export')).stdout.toString()
  }
}

function fileWith(text: string): string {
  const directory = tempDir('data-loss')
  onTestFinished(() => directory.remove())
  const file = path.join(directory.path, 'cluster.yaml')
  writeFileSync(file, text)
  return file
}

test.each([
  ['topic delete orders', 'orders: loses all of its 4 records'],
  ['topic delete empty', 'empty: has no records'],
  ['topic alter orders -p 2 -c retention.ms=1d', 'orders: loses about 3 of its 4 records'],
  ['topic alter orders -c retention.ms=30d', 'orders: loses none of its 4 records yet'],
  ['topic alter orders --delete-config retention.ms', 'orders: loses about 1 of its 4 records'],
  ['config delete topic orders retention.ms', 'orders: loses about 1 of its 4 records'],
  ['config set topic orders retention.bytes=0', 'orders: loses all of its 4 records'],
  ['config set topic orders cleanup.policy=COMPACT', 'orders: loses an unknown number of its 4 records'],
  ['config set broker default log.retention.ms=1d', 'clicks: loses about 2 of its 4 records']
])('%s asks first', async (line, amount) => {
  const { terminal, state } = await started()
  const before = await state()
  const { exitCode, stderr } = await terminal(line)
  expect(stderr.match(/^topic .*/gm)).toEqual([expect.stringContaining(amount)])
  expect([exitCode, await state()]).toEqual([1, before])
  expect((await terminal(line, 'y')).exitCode).toBe(0)
  expect(await state()).not.toBe(before)
})

test('adding partitions warns about keyed jobs, and does not ask', async () => {
  const { terminal, script } = await started()
  const stderr = expect.stringContaining('a job with a key can be added again')
  expect(await terminal('topic alter orders -p 2')).toMatchObject({ exitCode: 0, stderr })
  expect(await script('topic alter orders -p 3')).toMatchObject({ exitCode: 0, stderr })
})

test('harmless changes, invalid changes and dry runs do not ask', async () => {
  const { terminal } = await started()
  for (const line of ['alter clicks -c retention.ms=8d', 'alter empty -c retention.ms=1', 'delete x --if-exists'])
    expect(await terminal(`topic ${line}`)).toMatchObject({ exitCode: 0, stderr: '' })
  expect((await terminal('topic alter orders -c retention.ms=1 -c typo=1')).stderr).not.toContain('[y/N]')
  expect(await terminal('topic alter orders -c retention.ms=1d --dry-run')).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('loses about 3')
  })
})

test('retention counts only with the delete policy, and compaction settings only with compact', async () => {
  const { terminal } = await started()
  const set = async (text: string) => (await terminal(`config set topic orders ${text}`)).stderr
  expect(await set('delete.retention.ms=1h')).toBe('')
  await set('cleanup.policy=compact --yes')
  expect(await set('retention.ms=1d')).toBe('')
  expect(await set('delete.retention.ms=1')).toContain('removes tombstones sooner')
  expect(await set('cleanup.policy=Compact')).toBe('')
  expect(await set('cleanup.policy=DELETE')).toContain('loses about 3')
})

test.each<[string, string, RunOptions]>([
  ['no terminal', '', {}],
  ['a redirected stderr', '', { ...TERMINAL, program: runCli }],
  ['CI', '', { ...TERMINAL, env: { CI: 'true' } }],
  ['--json', ' --json', TERMINAL],
  ['--yes', ' --yes', TERMINAL]
])('with %s, nothing is asked or added to the output', async (_, flag, options) => {
  const { script } = await started()
  for (const line of ['config set topic orders retention.ms=1', 'topic delete orders'])
    expect(await script(line + flag, options)).toMatchObject({ exitCode: 0, stderr: '' })
})

test('readers are listed with the records that they would miss, and the ACLs can make them unknown', async () => {
  const { script, terminal } = await started({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true
  })
  await script('group reset-offsets billing --topic orders --to-offset 1 --execute')
  await script('queues reset-offsets mailers --topic orders --to-latest --execute')
  const { stderr } = await terminal('topic alter orders -c retention.ms=1d')
  expect(stderr).toContain('read by consumer group billing (0 members), which would miss up to 2\n')
  expect(stderr).toContain('read by share group mailers (0 members), which would miss none\n')
  expect((await terminal('topic delete clicks')).stderr).toContain('no group reads it')
  await script(`apply -f ${fileWith('acls: [{ principal: ann, cluster: true, allow: describe }]')}`)
  expect((await terminal('topic delete clicks')).stderr).toContain(
    '4 records (size unknown)\n  its readers are unknown'
  )
})

test('apply combines the changes of topics and defaults, and asks only on a terminal', async () => {
  const { script, terminal } = await started()
  const defaults = 'brokerConfig: { log.retention.ms: 1d }\n'
  const lowering = `apply -f ${fileWith(defaults)}`
  expect(await terminal(lowering)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('clicks: loses') })
  const pruning = fileWith(`${defaults}topics: { orders: {}, clicks: { config: { retention.ms: 7d } } }`)
  expect((await terminal(`apply --prune -f ${pruning}`)).stderr.match(/^topic [^(\n]*/gm)?.sort()).toEqual([
    'topic empty: has no records',
    'topic orders: loses about 3 of its 4 records '
  ])
  expect((await script(lowering)).exitCode).toBe(0)
})

test('a protected topic is neither deleted nor pruned, and a file must remove the protection explicitly', async () => {
  const { script, terminal, state } = await started()
  const prune = (topics: string) => `apply --prune --yes -f ${fileWith(`topics: { ${topics} }`)}`
  await script('topic alter orders -c streambus.deletion.protection=true')
  expect((await script(prune('orders: {}, clicks: {}'))).stderr).toContain('protection is not pruned')
  const before = await state()
  const rejection = { exitCode: 1, stderr: expect.stringContaining('topic orders is protected from deletion') }
  expect(await terminal('topic delete clicks orders', 'y')).toMatchObject(rejection)
  for (const line of ['topic delete orders', prune('other: {}'), `${prune('other: {}')} --dry-run`])
    expect(await script(line)).toMatchObject(rejection)
  expect(await state()).toBe(before)
  await script(prune('orders: { config: { streambus.deletion.protection: false } }'))
  expect((await script(prune('other: {}'))).exitCode).toBe(0)
})

test('the setting that keeps unfinished jobs is not pruned, and its removal is a warning', async () => {
  const { script } = await started()
  const setting = 'streambus.retention.keep.unfinished.jobs'
  const prune = (config: string) => `apply --prune --yes -f ${fileWith(`topics: { orders: {${config}}, clicks: {} }`)}`
  await script(`topic alter orders -c ${setting}=true`)
  expect((await script(prune(''))).exitCode).toBe(0)
  const { stdout, stderr } = await script(prune(`config: { ${setting}: false }`))
  expect(stdout + stderr).toMatch(/true -> false.*retention deletes unfinished jobs again/s)
})

test('a topic that keeps unfinished jobs has no upper bound of retention', async () => {
  const { script } = await started()
  const described = async () => JSON.parse(String((await script('topic describe clicks --json')).stdout))[0]
  expect((await described()).keptAtMost.ms).toBeGreaterThan(7 * DAY_MS)
  await script('config set topic clicks streambus.retention.keep.unfinished.jobs=true')
  expect(await described()).toMatchObject({
    keptAtMost: { ms: null, bytesPerPartition: null, bytes: null },
    keeps: expect.stringMatching(/^everything from the oldest unfinished job on; before that job, all records for 7d/)
  })
  await script('config set topic clicks cleanup.policy=compact,delete --yes')
  expect((await described()).keeps).toMatch(/^the latest record of each key from the oldest unfinished job on/)
})
