import net from 'node:net'
import { beginTransaction, ManualClock } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { run } from '../fake-io.ts'
import { assignmentOf, GroupFixture } from '../group/group-rig.ts'

let rig: GroupFixture
beforeAll(async () => {
  rig = await GroupFixture.start()
  await rig.topic('orders', [10, 20, 30])
  await rig.topic('clicks', [5])
  await rig.commit('idle', 'orders', { 0: 9, 1: 4 })
  await rig.commit('busy', 'orders', { 0: 1 })
  await rig.join('busy', { assignment: assignmentOf({ orders: [0, 2] }), instanceId: 'rack-1' })
  await rig.join('sink', { assignment: Buffer.from('whatever'), protocolType: 'connect' })
}, 60_000)
afterAll(() => rig.stop())

interface Partition {
  readonly topic: string
  readonly partition: number
  readonly committed: number | null
  readonly end: number | null
  readonly lag: number | null
  readonly client: string | null
}

describe('group list', () => {
  it('shows state, type, protocol and members', async () => {
    expect(await rig.json('group', 'list')).toEqual([
      { group: 'busy', state: 'Stable', type: 'classic', protocolType: 'consumer', members: 1 },
      { group: 'idle', state: 'Empty', type: 'classic', protocolType: '', members: 0 },
      { group: 'sink', state: 'Stable', type: 'classic', protocolType: 'connect', members: 1 }
    ])
    expect(await rig.text('group', 'list')).toMatch(
      /^GROUP +STATE +TYPE +PROTOCOL +MEMBERS\nbusy +Stable +classic +consumer +1\n/
    )
  })

  it.each([
    [['--state', 'empty'], ['idle']],
    [
      ['--state', 'Stable,Empty'],
      ['busy', 'idle', 'sink']
    ],
    [['--state', 'Empty', '--state', 'Dead'], ['idle']],
    [
      ['--type', 'Classic'],
      ['busy', 'idle', 'sink']
    ],
    [['--type', 'consumer'], []]
  ])('filters by %j', async (filter, expected) => {
    const rows = await rig.json<{ group: string }[]>('group', 'list', ...filter)
    expect(rows.map(({ group }) => group)).toEqual(expected)
  })

  it.each([
    [['--state', 'Sleeping'], /--state is 'Sleeping'; expected one or more of .*Stable/],
    [['--type', 'new'], /--type is 'new'; expected one or more of classic, consumer/]
  ])('rejects %j', async (filter, message) => {
    const { exitCode, stderr } = await rig.cli(['group', 'list', ...filter])
    expect([exitCode, stderr]).toEqual([2, expect.stringMatching(message)])
  })
})

describe('group describe', () => {
  it('shows committed and assigned partitions with their owner', async () => {
    const [busy] = await rig.json<{ totalLag: number; partitions: Partition[] }[]>('group', 'describe', 'busy')
    expect(busy?.totalLag).toBe(9)
    expect(busy?.partitions).toMatchObject([
      { topic: 'orders', partition: 0, committed: 1, end: 10, lag: 9, client: 'tester' },
      { topic: 'orders', partition: 2, committed: null, end: 30, lag: null, client: 'tester' }
    ])
  })

  it('prints dashes for a missing owner or committed offset', async () => {
    const text = await rig.text('group', 'describe', 'idle', 'busy')
    expect(text).toMatch(/^Group idle\nstate: +Empty\n/)
    expect(text).toMatch(/\norders +0 +9 +10 +1 +- +- +-\norders +1 +4 +20 +16 +-/)
    expect(text).toMatch(/\norders +2 +- +30 +- +rack-1-\S+ +tester +\S+\n/)
  })

  it("shows each member's assignment, or its size if it cannot be decoded", async () => {
    const busy = await rig.text('group', 'describe', 'busy', '--members')
    expect(busy).toMatch(/rack-1-\S+ +rack-1 +tester +\/127\.0\.0\.1 +2 +orders:0,2\n/)
    expect(busy).not.toContain('COMMITTED')
    expect(await rig.text('group', 'describe', 'sink', '--members')).toContain('(8 bytes)')
  })

  it('shows the state alone', async () => {
    const text = await rig.text('group', 'describe', 'sink', '--state')
    expect(text).toMatch(/^Group sink\nstate: +Stable\ntype: +classic\nprotocol: +connect\nassignor: +range\n/)
    expect(text).not.toContain('MEMBER ')
  })

  it('says how to find the groups that exist', async () => {
    const { exitCode, stderr } = await rig.cli(['group', 'describe', 'busy', 'nope'])
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringContaining('group nope: does not exist (GROUP_ID_NOT_FOUND); `streambus group list`')
    ])
  })

  it('rejects --members with --state', async () => {
    expect(await rig.cli(['group', 'describe', 'busy', '--members', '--state'])).toMatchObject({ exitCode: 2 })
  })
})

describe('group lag', () => {
  it('adds up and sorts by lag', async () => {
    type Row = { group: string; totalLag: number; partitions: Partition[] }
    const rows = await rig.json<Row[]>('group', 'lag')
    expect(rows.map(({ group, totalLag }) => [group, totalLag])).toEqual([
      ['idle', 17],
      ['busy', 9],
      ['sink', 0]
    ])
    expect(rows[1]?.partitions.map(({ lag }) => lag)).toEqual([9, null])
    const text = await rig.text('group', 'lag', 'idle')
    expect(text).toMatch(/\nidle +Empty +0 +2 +17 +16 +\S+( \w+)? +no consumer\n\nGROUP /)
    expect(text).toMatch(/\nidle +orders +1 +4 +20 +16 +-\nidle +orders +0 +9 +10 +1 +-\n/)
  })

  it.each([['with'], ['without']])('reports the time lag and the consumer, %s the admin port', async how => {
    const env = how === 'with' ? { STREAMBUS_ADMIN: rig.broker.adminUrl } : {}
    const { stdout } = await rig.cli(['group', 'lag', 'idle', 'busy', 'sink', '--json'], { env })
    const found = JSON.parse(stdout.toString()) as { group: string; lagSeconds: number; status: string }[]
    expect(found).toMatchObject([
      { group: 'idle', members: 0, status: 'no-members', lagSeconds: expect.any(Number) },
      { group: 'busy', members: 1, status: how === 'with' ? expect.any(String) : 'reading' },
      { group: 'sink', members: 1, status: 'up-to-date' }
    ])
    expect(found[0]?.lagSeconds).toBeGreaterThan(0)
    if (how === 'with') expect(found[1]?.status).not.toBe('reading')
  })

  it('excludes aborted records and markers from the unread count', async () => {
    await rig.topic('payments', [2])
    const { end } = await beginTransaction(rig.broker.bootstrap, {
      transactionalId: 'till',
      topic: 'payments',
      partitions: [0]
    })
    await end(false)
    await rig.commit('books', 'payments', { 0: 1 })
    const env = { STREAMBUS_ADMIN: rig.broker.adminUrl }
    const lagOf = async () => {
      const { stdout } = await rig.cli(['group', 'lag', 'books', '--json'], { env })
      return JSON.parse(stdout.toString()) as object
    }
    // The marker is written after the EndTxn response.
    await expect.poll(() => lagOf()).toMatchObject([{ totalLag: 3, unread: 1 }])
    const { stdout } = await rig.cli(['group', 'lag', 'books'], { env })
    expect(stdout.toString()).toMatch(/LAG +OFFSET LAG +LARGEST.*\nbooks +Empty +0 +1 +1 +3 +3 /)
    await rig.commit('books', 'payments', { 0: 2 })
    await eventually(async () => {
      expect(await lagOf()).toMatchObject([{ totalLag: 2, unread: 0, status: 'up-to-date' }])
    }, 10_000)
  })

  it('ignores the admin port of another cluster', async () => {
    const other = await GroupFixture.start()
    try {
      const env = { STREAMBUS_ADMIN: other.broker.adminUrl }
      const { stdout } = await rig.cli(['group', 'lag', 'busy', '--json'], { env })
      expect(JSON.parse(stdout.toString())).toMatchObject([{ status: 'reading' }])
    } finally {
      await other.stop()
    }
  })

  it('still works after a topic is deleted', async () => {
    await rig.topic('gone', [3])
    await rig.commit('orphan', 'gone', { 0: 1 })
    await rig.commit('orphan', 'clicks', { 0: 1 })
    await rig.text('topic', 'delete', 'gone')
    const [row] = await rig.json<{ totalLag: number }[]>('group', 'lag', 'orphan')
    expect(row?.totalLag).toBe(4)
  })

  it('names the group that does not exist', async () => {
    expect(await rig.cli(['group', 'lag', 'nope'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('group nope')
    })
  })

  it.each([
    [['--watch'], /--watch requires a terminal/],
    [['--watch', '--json'], /--watch and --json are mutually exclusive/],
    [['--interval', '500'], /--interval requires --watch/],
    [['--watch', '--interval', '5'], /--interval must be an integer, 100 … 3600000/]
  ])('rejects %j', async (args, message) => {
    const { exitCode, stderr } = await rig.cli(['group', 'lag', ...args])
    expect([exitCode, stderr]).toEqual([2, expect.stringMatching(message)])
  })
})

describe('group lag --watch', () => {
  it('redraws in place until it is interrupted', async () => {
    const clock = new ManualClock()
    const started = Promise.withResolvers<{ interrupt: () => void; printedBytes: () => number }>()
    const outcome = rig.cli(['group', 'lag', 'idle', '--watch', '--interval', '500'], {
      clock,
      terminal: { rows: 24, columns: 80 },
      onInterrupt: (interrupt, printedBytes) => started.resolve({ interrupt, printedBytes })
    })
    const { interrupt, printedBytes } = await started.promise
    await expect.poll(printedBytes).toBeGreaterThan(0)
    const firstBytes = printedBytes()
    await expect
      .poll(() => {
        clock.advance(printedBytes() === firstBytes && clock.timerCount === 1 ? 500 : 0)
        return printedBytes()
      })
      .toBeGreaterThan(firstBytes)
    interrupt()
    const { exitCode, stdout, stderr } = await outcome
    const frames = stdout.toString().split('\u001b[J').slice(0, -1)
    expect([exitCode, stderr, frames.length]).toEqual([0, '', 2])
    expect(frames[0]?.startsWith('\u001b[2J\u001b[H2023-11-14T22:13:20.000Z  Ctrl-C to exit; every 500 ms: idle')).toBe(
      true
    )
    expect(frames[1]?.startsWith('\u001b[H2023-11-14T22:13:2')).toBe(true)
    expect(frames[1]).toMatch(/\nidle +Empty +0 +2 +17 +16 +\S+( \w+)? +no consumer/)
  })

  it('exits at once, even if a broker does not respond', async () => {
    const connected = Promise.withResolvers<net.Socket>()
    const server = net.createServer(connected.resolve)
    await new Promise<void>(resolve => {
      server.listen(0, '127.0.0.1', resolve)
    })
    const started = Promise.withResolvers<() => void>()
    const outcome = run(['group', 'lag', '--watch', '-b', `127.0.0.1:${(server.address() as net.AddressInfo).port}`], {
      // The clock is stopped, so that no timeout can end the command.
      clock: new ManualClock(),
      terminal: { rows: 24, columns: 60 },
      onInterrupt: started.resolve
    })
    const [interrupt, socket] = await Promise.all([started.promise, connected.promise])
    interrupt()
    expect(await outcome).toMatchObject({ exitCode: 0, stderr: '' })
    socket.destroy()
    server.close()
  })
})

describe('a broker without groups', () => {
  it('reports that it has none', async () => {
    const fresh = await GroupFixture.start()
    try {
      expect(await fresh.json('group', 'list')).toEqual([])
      expect(await fresh.json('group', 'lag')).toEqual([])
      expect(await fresh.cli(['group', 'lag'])).toMatchObject({
        exitCode: 0,
        stderr: expect.stringMatching(/^no consumer groups/)
      })
      expect(await fresh.cli(['group', 'describe', 'x'])).toMatchObject({ exitCode: 1 })
    } finally {
      await fresh.stop()
    }
  })
})

describe('completion', () => {
  it('completes commands and groups', async () => {
    expect(await rig.text('complete', '--', 'group', 'de')).toMatch(/^describe\t/)
    expect(await rig.text('complete', '--', 'group', 'describe', 'i')).toBe('idle\tgroup\n')
  })
})
