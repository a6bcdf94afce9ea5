import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Outcome } from '../fake-io.ts'
import { GroupFixture } from '../group/group-rig.ts'

let rig: GroupFixture
beforeAll(async () => {
  rig = await GroupFixture.start()
})
afterAll(() => rig.stop())

async function produce(topicName: string, partition: number, ...values: string[]): Promise<void> {
  const stdin = Buffer.from(values.join('\n'))
  expect((await rig.cli(['produce', topicName, '-p', String(partition)], { stdin })).exitCode).toBe(0)
}

async function topic(name: string): Promise<void> {
  await rig.text('topic', 'create', name, '--partitions', '2')
  await produce(name, 0, 'a1', 'a2', 'a3')
  await produce(name, 1, 'b1', 'b2', 'b3')
}

function linesOf({ stdout }: Outcome): string[] {
  return stdout.toString().split('\n').slice(0, -1).sort()
}

const committed = (group: string): Promise<string> =>
  rig.text('group', 'reset-offsets', group, '--all-topics', '--export')

/** Consumes as a group member until `isEnough` accepts the output, then interrupts it. Resolves with the outcome. */
function follow(args: readonly string[], isEnough: (printedBytes: number) => boolean): Promise<Outcome> {
  return rig.cli(['consume', ...args, '--follow'], {
    onInterrupt(interrupt, printedBytes) {
      const looking = setInterval(() => {
        if (!isEnough(printedBytes())) return
        clearInterval(looking)
        interrupt()
      }, 10)
    }
  })
}

describe('consume --group', () => {
  it('reads to the end, and resumes there on the next run', async () => {
    await topic('ends')
    const first = await rig.cli(['consume', 'ends', '--group', 'ends'])
    expect([first.exitCode, linesOf(first)]).toEqual([0, ['a1', 'a2', 'a3', 'b1', 'b2', 'b3']])
    expect(await committed('ends')).toBe('ends,0,3\nends,1,3\n')
    await produce('ends', 1, 'b4')
    expect(linesOf(await rig.cli(['consume', 'ends', '--group', 'ends']))).toEqual(['b4'])
  })

  it('commits exactly the records that -n printed', async () => {
    await topic('counts')
    const all: string[] = []
    for (const count of ['1', '3', '9']) {
      all.push(...linesOf(await rig.cli(['consume', 'counts', '--group', 'counts', '-n', count])))
    }
    expect(all.sort()).toEqual(['a1', 'a2', 'a3', 'b1', 'b2', 'b3'])
  })

  it('begins at --offset only where nothing is committed', async () => {
    await topic('starts')
    await rig.commit('starts', 'starts', { 0: 1 })
    expect(linesOf(await rig.cli(['consume', 'starts', '--group', 'starts', '-o', 'end']))).toEqual(['a2', 'a3'])
    await produce('starts', 1, 'b4')
    expect(linesOf(await rig.cli(['consume', 'starts', '--group', 'starts']))).toEqual(['b4'])
  })

  it('commits and leaves at Ctrl-C, also when the offset was out of the log', async () => {
    await topic('follows')
    await rig.commit('follows', 'follows', { 0: 99, 1: 2 })
    const outcome = await follow(['follows', '--group', 'follows'], printed => printed >= 12)
    expect([outcome.exitCode, linesOf(outcome)]).toEqual([0, ['a1', 'a2', 'a3', 'b3']])
    expect(outcome.stderr).toContain('partition 0 of follows has offsets 0 … 3, but the group was at 99')
    expect(await committed('follows')).toBe('follows,0,3\nfollows,1,3\n')
    expect(await rig.json('group', 'describe', 'follows')).toMatchObject([{ state: 'Empty' }])
  })

  it('shares the partitions with another member, and takes them over when that leaves', async () => {
    await topic('shared')
    let isSecondDone = false
    let isFirstDone = false
    const first = follow(['shared', '--group', 'shared'], () => isFirstDone)
    const second = follow(['shared', '--group', 'shared'], () => isSecondDone)
    const members = async (): Promise<number[]> => {
      const [group] = await rig.json<{ members: { assignment: { partitions: number[] }[] }[] }[]>(
        'group',
        'describe',
        'shared'
      )
      return (group?.members ?? []).map(({ assignment }) => (assignment ?? []).flatMap(each => each.partitions).length)
    }
    await expect.poll(members).toEqual([1, 1])
    isSecondDone = true
    const left = await second
    await expect.poll(members).toEqual([2])
    await produce('shared', 0, 'a4')
    await produce('shared', 1, 'b4')
    await expect.poll(() => committed('shared')).toBe('shared,0,4\nshared,1,4\n')
    isFirstDone = true
    const all = [...linesOf(left), ...linesOf(await first)]
    expect(all.sort()).toEqual(['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'b3', 'b4'])
  })

  it.each([[['--partition', '0']], [['--group', '']]])('rejects %j', async args => {
    expect(await rig.cli(['consume', 'ends', '--group', 'g', ...args])).toMatchObject({ exitCode: 2 })
  })
})
