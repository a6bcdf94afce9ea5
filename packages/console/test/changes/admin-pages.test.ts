// Every admin task in Chromium, on five brokers, through the broker that holds none of the data.
import type { Locator } from 'playwright-core'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type ConsoleCluster, type ConsoleTab, HAS_CHROMIUM, startConsoleCluster } from '../cluster-fixture.ts'
import { describeRecordTasks } from '../record-tasks.ts'
import { AUTHORIZER, cli, parseInShell } from './admin-client.ts'

const MARKUP = '<img src=x onerror="document.title=1">'
const PASSWORD = 'secret of eve'

describe.skipIf(!HAS_CHROMIUM)('admin tasks, logged in and with an authorizer (needs Chromium)', () => {
  let fixture: ConsoleCluster
  let tab: ConsoleTab
  let dialog: Locator

  const streambus = (line: string, stdin = ''): Promise<string> => cli(fixture.emptyBroker, line.split(' '), stdin)
  const login = (username: string) => fixture.newTab({ httpCredentials: { username, password: PASSWORD } })
  const click = (name: string, within: Pick<Locator, 'getByRole'> = tab.page): Promise<void> =>
    within.getByRole('button', { name, exact: true }).click()
  const row = (text: string): Locator => tab.page.locator('main').getByRole('row').filter({ hasText: text })
  const preview = async (values: Readonly<Record<string, string>> = {}): Promise<void> => {
    for (const [label, value] of Object.entries(values)) await dialog.getByLabel(label, { exact: true }).fill(value)
    await click('Preview', dialog)
  }
  const apply = async (action: string, result: string): Promise<void> => {
    await dialog.getByRole('region', { name: 'Preview' }).waitFor()
    await click(action, dialog)
    await dialog.getByRole('status').getByText(result).waitFor()
    await click('Done', dialog)
  }
  const printedArguments = async (): Promise<string[]> =>
    parseInShell((await dialog.locator('.command code').textContent()) ?? '')[0]?.args ?? []

  beforeAll(async () => {
    const users = { 'super.users': 'User:ANONYMOUS;User:eve', 'admin.users': 'eve:admin,bob:operate' }
    fixture = await startConsoleCluster({ ...AUTHORIZER, ...users, 'delete.topic.retention.ms': '3600000' })
    for (const user of ['eve', 'bob']) await streambus(`user add ${user}`, `${PASSWORD}\n`)
    tab = await login('eve')
    dialog = tab.page.getByRole('dialog')
  })

  beforeEach(() => void tab.complaints.splice(0))

  afterEach(async () => {
    // Chromium reports every error response, and some tests provoke them.
    expect(tab.complaints.filter(text => !text.includes('Failed to load resource'))).toEqual([])
    expect(await tab.page.locator('main img, dialog img').count()).toBe(0)
    await tab.page.keyboard.press('Escape')
  })

  afterAll(() => fixture.stop())

  test('creates, configures, expands and deletes a topic', async () => {
    await tab.open('#/topics')
    await click('Create topic')
    await preview({ Name: 'orders', 'Replication factor': '6' })
    await dialog.getByRole('alert').getByText('INVALID_REPLICATION_FACTOR').waitFor()
    await preview({ 'Replication factor': '3', Configuration: 'min.insync.replicas=3\nretention.ms=86400000' })
    await dialog.getByText('Reduced availability').waitFor()
    await apply('Create topic', 'Created topic orders.')
    await click('Configure')
    await preview({ Overrides: 'min.insync.replicas=1' })
    await dialog.getByText('Reduced durability').waitFor()
    await apply('Apply', 'Updated the configuration')
    await click('Add partitions')
    await preview({ 'New partition count': '4' })
    await apply('Add partitions', 'now has 4 partitions')
    await tab.sees('4 partitions')
    const described = await streambus('topic describe orders')
    expect(described).toMatch(/min\.insync\.replicas\W+1/)
    expect(described).not.toContain('retention.ms')
    await click('Delete')
    await dialog.getByText('Data loss').waitFor()
    expect(await dialog.getByRole('button', { name: 'Delete topic' }).isDisabled()).toBe(true)
    await dialog.getByLabel('Type orders to confirm').fill('orders')
    await apply('Delete topic', 'Deleted topic orders.')
    await row('triple').waitFor()
    expect(await streambus('topic list')).not.toContain('orders')
  })

  test('undeletes a topic under another name, and purges it', async () => {
    await streambus('topic create mistake')
    await streambus('topic delete mistake')
    await tab.open('#/topics')
    await click('Undelete mistake')
    await preview({ Name: 'rescued' })
    await apply('Undelete topic', 'Undeleted topic mistake as rescued.')
    await streambus('topic delete rescued')
    await tab.open('#/topics')
    await click('Purge rescued')
    await dialog.getByLabel('Type rescued to confirm').fill('rescued')
    await apply('Purge topic', 'Purged topic rescued.')
    expect(await streambus('topic list-deleted')).not.toContain('rescued')
  })

  test('editing the form discards the preview, and a stale preview is not applied', async () => {
    await tab.open('#/topics/double/settings')
    await click('Edit retention.ms')
    await preview({ 'retention.ms': '60000' })
    await dialog.getByText('Data loss').waitFor()
    await dialog.getByLabel('retention.ms').fill('70000')
    await dialog.getByText('Data loss').waitFor({ state: 'detached' })
    await preview()
    await dialog.getByText('Data loss').waitFor()
    await streambus('topic alter double -c retention.ms=90000')
    await click('Apply', dialog)
    await dialog.getByRole('alert').getByText('nothing was applied').waitFor()
    expect(await streambus('topic describe double')).toContain('90000')
  })

  test('manages ACLs, users and quotas, whose names stay text', async () => {
    await tab.open('#/access')
    await click('Add user')
    await preview({ Username: MARKUP, Password: 'first secret', 'Repeat the password': 'typo' })
    await dialog.getByText('The passwords do not match').waitFor()
    await preview({ 'Repeat the password': 'first secret' })
    expect((await printedArguments()).slice(2)).toEqual(['user', 'add', MARKUP])
    await apply('Add user', `Created user ${MARKUP}.`)
    await click('Change password', row(MARKUP))
    await preview({ Password: 'second secret', 'Repeat the password': 'second secret' })
    await apply('Change password', 'Changed the password')
    await click('Add ACLs')
    await dialog.getByLabel('Pattern').selectOption('PREFIXED')
    await dialog.getByLabel('WRITE').check()
    await preview({ Principal: MARKUP, 'Resource name': 'team-' })
    await apply('Add ACLs', 'Created 1 ACL.')
    await click('Add quotas')
    await preview({ User: MARKUP, 'Produce (bytes/s)': '1000000' })
    await apply('Set quotas', 'Updated the quotas.')
    await click('Edit', row('produce 1.00 MB/s'))
    await preview({ 'Produce (bytes/s)': '', 'Fetch (bytes/s)': '2000000' })
    await apply('Set quotas', 'Updated the quotas.')
    await row('fetch 2.00 MB/s').waitFor()
    await click('Remove', row('fetch 2.00 MB/s'))
    await apply('Remove quotas', 'Removed the quotas.')
    await click('Delete', row('team-'))
    await apply('Delete ACL', 'Deleted 1 ACL.')
    await click('Delete', row('SCRAM').filter({ hasText: MARKUP }))
    await apply('Delete user', 'Deleted user')
    await expect.poll(() => row(MARKUP).count()).toBe(0)
  })

  test('registers a schema, changes its compatibility level and deletes it', async () => {
    await tab.open('#/schemas')
    await click('Register schema')
    await preview({ Subject: 'triple-value', Schema: '{"type":"record","name":"Order","fields":[]}' })
    await apply('Register', 'Registered version 1')
    const incompatible = { Schema: '{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}' }
    await click('New version')
    await preview(incompatible)
    await dialog.getByRole('alert').getByText('The schema is rejected').waitFor()
    await click('Close', dialog)
    await click('Compatibility')
    await dialog.getByLabel('Level').selectOption('NONE')
    await preview()
    await apply('Set level', 'to NONE')
    await click('New version')
    await preview(incompatible)
    await apply('Register', 'Registered version 2')
    await tab.sees('may fail to read')
    await click('Delete')
    await dialog.getByLabel('Version').selectOption('All versions')
    await preview()
    await dialog.getByLabel('to confirm').fill('triple-value')
    await apply('Delete', 'Deleted all versions')
    await tab.sees('No schemas are registered')
  })

  test('balancing is paused and resumed', async () => {
    await tab.open('#/cluster')
    await click('Pause')
    await apply('Pause balancing', 'Paused balancing.')
    expect(await streambus('cluster balance')).toMatch(/balancing:? +off/)
    await click('Resume')
    await apply('Resume balancing', 'Resumed balancing.')
  })

  test('a throttled reassignment shows its progress and is cancelled; an unthrottled one completes', async () => {
    await fixture.createTopics({ moving: [[1, 2]] })
    await streambus('produce moving', `${'x'.repeat(200_000)}\n`.repeat(20))
    await tab.open('#/cluster')
    await click('Throttle')
    await preview({ 'Bytes per second': '1000' })
    await apply('Set throttle', 'Set the throttle.')
    await click('Reassign partitions')
    await preview({ Topics: 'moving', 'Target brokers': '3, 4' })
    await dialog.getByText(/Data to copy: 8\.\d+ MB/).waitFor()
    await apply('Start reassignment', 'Started the reassignment of 1 partition.')
    await row('moving-0')
      .getByText(/ of 8\.\d+ MB|waiting for the ISR/)
      .waitFor()
    await tab.open('#/topics/moving/partitions')
    await row('moving-0').waitFor()
    await click('Cancel')
    expect(await cli(fixture.emptyBroker, [...(await printedArguments()), '--dry-run', '--json'])).toContain('moving-0')
    await apply('Cancel reassignment', 'Cancelled the reassignment')
    await row('moving-0').waitFor({ state: 'detached' })
    await streambus('cluster reassign --throttle none')
    await click('Reassign')
    await preview({ 'Target brokers': '3' })
    await dialog.getByText('Reduced durability').waitFor()
    await apply('Start reassignment', 'Started')
    await expect.poll(async () => fixture.cluster.leaderOf('moving').then(({ nodeId }) => nodeId)).toBe(3)
  })

  test.each([{}, { 'Replication factor': '2' }, { Topics: 'single, triple', 'Target brokers': '2, 4, 5' }])(
    'the printed command plans the same reassignment as the preview of %j',
    async values => {
      await tab.open('#/cluster')
      await click('Reassign partitions')
      await preview(values)
      const output = await cli(fixture.emptyBroker, [...(await printedArguments()), '--dry-run', '--json'])
      const { moves } = JSON.parse(output) as { moves: { topic: string; index: number; target: number[] }[] }
      const planned = moves.flatMap(({ topic, index, target }) => [`${topic}-${index}`, target.join(', ')])
      expect(await dialog.locator('tbody th, tbody td:last-child').allTextContents()).toEqual(planned)
    }
  )

  test('a user without the ACL or the role sees why', async () => {
    const other = await login('bob')
    await other.open('#/topics/triple')
    await click('Delete', other.page)
    await other.sees('The ACLs do not allow User:bob the operation DELETE on topic triple.')
    await other.page.keyboard.press('Escape')
    await other.open('#/access')
    await click('Delete', other.page.getByRole('row').filter({ hasText: 'eve' }))
    await other.sees('requires the role admin')
    await other.close()
  })

  test('the dialog fits a phone', async () => {
    await tab.page.setViewportSize({ width: 360, height: 740 })
    await tab.open('#/access')
    await click('Add ACLs')
    await dialog.getByLabel('READ').check()
    await preview({ Principal: MARKUP, 'Resource name': 'a-rather-long-name-of-a-topic-without-any-spaces' })
    await dialog.getByRole('region', { name: 'Preview' }).waitFor()
    const overflow = 'document.querySelector("dialog").scrollWidth - document.querySelector("dialog").clientWidth'
    expect(await tab.page.evaluate(overflow)).toBe(0)
    await tab.page.setViewportSize({ width: 1280, height: 800 })
  })

  test('a lost response is reported as an unknown outcome', async () => {
    await tab.page.route('**/admin/apply', route => route.abort(), { times: 1 })
    await tab.open('#/topics/single')
    await click('Add partitions')
    await preview()
    await click('Add partitions', dialog)
    await dialog.getByRole('alert').getByText('may have been applied').waitFor()
  })

  describeRecordTasks(() => fixture, { httpCredentials: { username: 'eve', password: PASSWORD } })
})
