import { expect, test } from 'vitest'
import { callRegistry, schemaNamed, schemasLeader } from './registry-client.ts'
import { withSimCluster } from './scripted.ts'

test('a registration that timed out keeps its id from the next one', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const register = (broker: number, name: string): ReturnType<typeof callRegistry> =>
      callRegistry(cluster, broker, `POST /subjects/${name}/versions`, schemaNamed(name))
    await register(1, 'First')
    await cluster.healed()
    const leader = schemasLeader(cluster)
    for (const id of cluster.ids) if (id !== leader) cluster.pause(id)
    expect((await register(leader, 'Orders')).status).not.toBe(200)
    const pending = register(leader, 'Payments')
    await cluster.sleep(500)
    cluster.start(...cluster.ids)
    let response = await pending
    await cluster.healed()
    if (response.status !== 200) response = await register(leader, 'Payments')
    expect((await callRegistry(cluster, leader, `GET /schemas/ids/${response.body.id}`)).body.schema).toBe(
      schemaNamed('Payments')
    )
  }))

test('a broker that does not know the topic yet does not respond with 404 for its first schema', () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    cluster.isolate(5)
    let response = await callRegistry(cluster, 1, 'POST /subjects/First/versions', schemaNamed('First'))
    while (response.status !== 200)
      response = await callRegistry(cluster, 1, 'POST /subjects/First/versions', schemaNamed('First'))
    expect([0, 503]).toContain((await callRegistry(cluster, 5, 'GET /schemas/ids/1')).status)
  }))
