import { startBroker, startCluster } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../fake-io.ts'

async function output(bootstrap: string, command: string): Promise<string> {
  return (await run(['-b', bootstrap, '--admin', 'none', ...command.split(' ')])).stdout.toString()
}

test('every command names the leader of the metadata quorum as the controller', async () => {
  const cluster = await startCluster(5, { memory: true })
  onTestFinished(() => cluster.stop())
  const leader = async (): Promise<number> =>
    JSON.parse(await output(cluster.bootstrap, 'quorum describe --json')).leaderId
  // A new leader may by chance be the broker that Metadata responses name, so one failover is not enough.
  for (let failover = 0; failover < 4; failover++) {
    const controller = cluster.brokers[(await leader()) - 1]
    await controller?.kill()
    await controller?.start()
    await expect.poll(leader).toBeGreaterThan(0)
    const id = await leader()
    expect(await output(cluster.bootstrap, 'cluster describe')).toMatch(new RegExp(`controller: +broker ${id}`))
    expect(await output(cluster.bootstrap, 'cluster health')).toMatch(new RegExp(`controller +ok +broker ${id}`))
  }
})

test('the controller is unknown to a user who may not describe the cluster', async () => {
  const config = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  const broker = await startBroker({ memory: true, config })
  onTestFinished(() => broker.stop())
  expect(await output(broker.bootstrap, 'cluster describe')).toMatch(/controller: +unknown/)
  const description = JSON.parse(await output(broker.bootstrap, 'cluster describe --json'))
  expect(description).toMatchObject({ controllerId: description.brokers[0].id, isControllerKnown: false })
  expect(await output(broker.bootstrap, 'cluster health')).toMatch(/controller +ok +id unknown/)
})

test('the brokers are listed without a metadata quorum', async () => {
  const cluster = await startCluster(3, { memory: true })
  onTestFinished(() => cluster.stop())
  for (const broker of cluster.brokers.slice(0, 2)) await broker.kill()
  const describe = () => output(cluster.brokers[2]?.bootstrap ?? '', 'cluster describe')
  await expect.poll(describe, { timeout: 20_000 }).toMatch(/controller: +none.*BROKER/s)
})

test.for(['health', 'status'])('cluster %s causes no ACL denial for a topic', async command => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true
  }
  const broker = await startBroker({ memory: true, config })
  onTestFinished(() => broker.stop())
  const denials = async (): Promise<string[]> => {
    const metrics = await (await fetch(`${broker.adminUrl}/metrics`)).text()
    return metrics.match(/^streambus_authorization_denials_total\S* [1-9].*/gm) ?? []
  }
  await output(broker.bootstrap, 'topic create orders')
  await output(broker.bootstrap, 'acl add ANONYMOUS describe --topic orders')
  await output(broker.bootstrap, `cluster ${command}`)
  expect(await denials()).toEqual([])
  await output(broker.bootstrap, 'topic alter orders --partitions 2')
  expect(await denials()).toHaveLength(1)
})
