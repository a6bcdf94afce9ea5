// A delayed ISR change request reaches the controller after its retry was rejected.
import { expect, onTestFinished, test, vi } from 'vitest'
import { nameOf } from './machine.ts'
import { controllerFirst, createPartition, untilIsr } from './partition-script.ts'
import { ControllerApis, type IsrChange } from './parts.ts'
import { withSimCluster } from './scripted.ts'

test.each(['INELIGIBLE_REPLICA', 'KAFKA_STORAGE_ERROR'] as const)(
  'after a retry fails with %s, writes commit and the first attempt cannot add a replica that lacks them',
  error =>
    withSimCluster({ brokers: 3 }, async cluster => {
      const [controller, leader, follower] = controllerFirst(cluster)
      const orders = await createPartition(cluster, 'orders', [leader, controller, follower])
      await cluster.produce(orders, ['a'])
      await cluster.stop('graceful', follower)
      await untilIsr(cluster, orders, [leader, controller])
      const attempts: IsrChange[] = []
      const { handle } = ControllerApis.prototype
      const spy = vi.spyOn(ControllerApis.prototype, 'handle')
      onTestFinished(() => spy.mockRestore())
      spy.mockImplementation(async function (this: ControllerApis, call, ...rest) {
        if (call.name !== 'alterPartition') return handle.call(this, call, ...rest)
        const changes = call.args[0] as IsrChange[]
        attempts.push(...changes.filter(({ topicId }) => topicId === orders.topic.id))
        return { answer: changes.map(({ isRetry }) => (isRetry ? error : 'NOT_CONTROLLER')), index: -1 }
      })
      cluster.start(follower)
      await cluster.until(() => (attempts.length > 0 ? null : 'nothing is proposed'))
      cluster.tcp.block(nameOf(follower), nameOf(leader))
      const sinceMs = cluster.nowMs
      await cluster.produce(orders, ['b'])
      expect(cluster.nowMs - sinceMs).toBeLessThan(5_000)
      const commands = cluster.machine(controller).running?.cluster
      expect(await commands?.alterPartition(attempts.slice(0, 1))).toEqual(['INVALID_UPDATE_VERSION'])
    })
)
