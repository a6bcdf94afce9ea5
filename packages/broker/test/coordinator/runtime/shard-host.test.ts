import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { type CoordinatorShard, nothing } from '../../../src/coordinator/runtime/shard.ts'
import { ShardHost } from '../../../src/coordinator/runtime/shard-host.ts'
import { CoordinatorError } from '../../../src/rpc/coordinator-error.ts'
import { openDataPlane, retentionClockOn } from '../../data-plane.ts'

class Shard implements CoordinatorShard<string> {
  readonly said: string[] = []

  replay(record: string): void {
    this.said.push(record)
  }

  loaded(): void {
    this.said.push('loaded')
  }

  unloaded(): void {
    this.said.push('unloaded')
  }

  schedule(what: string) {
    this.said.push(what)
    return nothing()
  }
}

/** Opens a host on an empty partition. */
async function openHost() {
  const plane = await openDataPlane()
  await plane.createTopic('internal')
  const leadership = plane.partitions.leader('internal', 0)
  if (typeof leadership === 'string') throw new Error('the topic was not made')
  const shard = new Shard()
  const bugs: unknown[] = []
  const host = new ShardHost<Shard, string>({
    leadership,
    clock: new ManualClock(),
    retentionClock: retentionClockOn(plane.clock),
    format: { encode: text => ({ key: Buffer.from(text), value: null }), decode: key => key.toString() },
    createShard: () => shard,
    commitTimeoutMs: () => 5_000,
    reporter: { loaded() {}, skipped() {}, loadFailed() {}, bug: error => void bugs.push(error) }
  })
  const load = (): void => {
    for (const _step of host.load());
  }
  return { shard, host, bugs, load }
}

test('operations scheduled during loading run in order after it', async () => {
  const { shard, host, load } = await openHost()
  host.schedule(each => each.schedule('first'))
  host.schedule(each => each.schedule('second'))
  expect(shard.said).toEqual([])
  load()
  host.schedule(each => each.schedule('third'))
  expect(shard.said).toEqual(['loaded', 'first', 'second', 'third'])
})

test('scheduled operations are dropped when the shard is unloaded', async () => {
  const { shard, host, load } = await openHost()
  host.schedule(each => each.schedule('first'))
  host.close('NOT_COORDINATOR')
  load()
  host.schedule(each => each.schedule('second'))
  expect(shard.said).toEqual(['unloaded'])
})

test('a scheduled operation reports any error but CoordinatorError as a bug', async () => {
  const { host, bugs, load } = await openHost()
  load()
  host.schedule(() => {
    throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', 'full')
  })
  const error = new Error('a mistake')
  host.schedule(() => {
    throw error
  })
  await new Promise(setImmediate)
  expect(bugs).toEqual([error])
})
