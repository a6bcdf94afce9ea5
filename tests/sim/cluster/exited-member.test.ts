// A Raft message can arrive after its sender's exit was detected, because each direction has its own connection.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

test('a late message does not keep an exited broker in the metadata quorum', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    const id = cluster.ids.find(each => !cluster.voterIds.includes(each)) as number
    cluster.tcp.block(`n${id}`, `n${cluster.controllerId}`)
    await cluster.sleep(500)
    await cluster.stop('kill', id)
    await cluster.sleep(100)
    cluster.tcp.unblock()
    await cluster.sleep(3_000)
    expect(await cluster.leave(id)).toBe(true)
    await cluster.until(() => cluster.healthProblem(), 10_000)
  }))
