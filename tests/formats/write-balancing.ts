// `npm run formats:write-balancing -- FILE`: saves the disks of three simulated brokers that shut down while the
// balancer drains broker 1, with a round pending.

import { withSimCluster } from '../sim/cluster/scripted.ts'
import { saveDisks } from './sim-disks.ts'

const [, , target] = process.argv
if (target === undefined) throw new Error('name the file to write to')
const settings = { 'replica.rebalance.bytes.per.second': '1', 'replica.rebalance.max.moves': '1' }
await withSimCluster({ brokers: 1, settings }, async cluster => {
  const topic = await cluster.admin.createTopic({ name: 't', assignment: { numPartitions: 2, replicationFactor: 1 } })
  for (const index of [0, 1]) await cluster.produce({ topic, index }, ['a'])
  cluster.start(cluster.addMachine(), cluster.addMachine())
  await cluster.healed()
  await cluster.admin.alterBalance({ leavingBrokers: [1] })
  await cluster.until(() => (cluster.image.balance.throttleFactor > 1 ? null : 'the throttle has not risen'))
  await cluster.stop('graceful', ...cluster.ids)
  saveDisks(target, cluster)
})
