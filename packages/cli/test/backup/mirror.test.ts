// Backups and restores of a standby, before and after a forced failover.
import { startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli, expectAtomic, numbersIn, Transfers } from './transfers.ts'

const CONFIG = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }
const POLL = { timeout: 60_000 }

test('a restored standby has no mirror, and has whole transactions once it is promoted', async () => {
  const { path: root, remove } = tempDir('backup')
  onTestFinished(remove)
  const start = async (name: string) => {
    const broker = await startBroker({ dataDir: `${root}/${name}`, config: CONFIG })
    onTestFinished(() => broker.kill())
    return { broker, run: (line: string) => cli([...line.split(' '), '-b', broker.bootstrap]) }
  }
  const [primary, standby] = [await start('primary'), await start('standby')]
  const topics = ['credit', 'debit', 'balance']
  for (const topic of topics) await primary.run(`topic create ${topic}`)
  await standby.run(`mirror create dr --standby --from ${primary.broker.bootstrap} --topics .*`)
  const load = new Transfers(primary.broker.bootstrap, { id: 'app', topics })
  onTestFinished(() => load.stop())
  await expect.poll(() => standby.run('group describe app'), POLL).toContain('credit')
  await load.more(5)
  await standby.run('mirror pause dr')
  await load.stop()
  const committed = async () => JSON.parse(await standby.run('group describe app --json'))[0].partitions[0].committed
  const lastRecord = async () => Number((await numbersIn(standby.broker.bootstrap, 'credit', 'app')).at(-1))
  // A cut's last stable offsets are lower bounds, so its last transaction may stay hidden until the promotion.
  await expect.poll(async () => (await lastRecord()) - (await committed()), POLL).toBeLessThanOrEqual(0)
  await standby.run(`backup --cluster ${root}/cluster`)
  await cli(['backup', `${root}/files`, '--log-dirs', `${root}/standby`])
  await standby.run('mirror promote dr --force --yes')
  await standby.run(`backup --cluster ${root}/promoted`)

  for (const backup of ['files', 'cluster', 'promoted']) {
    const output = await cli(['restore', `${root}/${backup}`, '--log-dirs', `${root}/${backup}-restored`])
    const { broker, run } = await start(`${backup}-restored`)
    if (backup !== 'promoted') await expect(run('mirror status')).rejects.toThrow('read-only, because mirror dr')
    expect(output.includes('mirror promote dr --force')).toBe(backup !== 'promoted')
    if (backup !== 'promoted') expect(await run('mirror promote dr --force --yes')).toContain('credit')
    expect(await run('mirror status')).toContain('no mirrors')
    await expectAtomic(broker.bootstrap, {
      id: 'app',
      acknowledged: [0],
      plain: ['credit', 'debit'],
      compacted: 'balance'
    })
  }
}, 120_000)
