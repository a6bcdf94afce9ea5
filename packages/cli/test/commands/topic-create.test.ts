// `topic create` for a user without DESCRIBE_CONFIGS, to whom the broker does not report the topic's counts.
import { startBroker } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { run } from '../fake-io.ts'

test('prints the requested counts, and no count that is unknown', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true
  }
  const broker = await startBroker({ memory: true, config })
  const cli = async (line: string): Promise<string> =>
    (await run(['-b', broker.bootstrap, ...line.split(' ')])).stdout.toString()
  try {
    await cli('acl add ANONYMOUS create --topic orders')
    expect(await cli('topic create orders --dry-run')).toBe('topic orders can be created\n')
    expect(await cli('topic create orders --dry-run --partitions 3')).toBe(
      'topic orders can be created, 3 partition(s)\n'
    )
    expect(JSON.parse(await cli('topic create orders --partitions 3 --json'))).toMatchObject([
      { partitions: 3, replicationFactor: -1, created: true }
    ])
  } finally {
    await broker.stop()
  }
})
