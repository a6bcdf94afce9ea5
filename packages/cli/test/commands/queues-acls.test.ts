// `streambus queues` and `doctor` for a principal that may describe a group, but neither its topic nor the broker.
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../fake-io.ts'

test('queues and doctor report what is hidden as unknown, and name the ACL that hides the admin port', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true
  }
  const broker = await startBroker({ memory: true, config, topics: ['secret'] })
  onTestFinished(() => broker.stop())
  const cli = (...args: string[]) => run(['-b', broker.bootstrap, ...args], { env: { STREAMBUS_ADMIN: '' } })
  await broker.produce('secret', 'a job')
  await cli('queues', 'reset-offsets', 'g', '--topic', 'secret', '--to-earliest', '--execute')
  await cli('acl', 'add', 'ann', 'describe', '--topic', 'secret')
  await cli('acl', 'add', 'ann', 'describe', '--cluster')
  const { stdout, stderr } = await cli('queues', 'describe', 'g')
  expect.soft(String(stdout)).toMatch(/backlog: +unknown/)
  expect.soft(stderr).toContain('requires the DescribeConfigs ACL on the cluster')
  const report = JSON.parse(String((await cli('doctor', '--json', '--interval', '20')).stdout))
  expect(report.checks[0]).toMatchObject({
    check: 'diagnosis',
    state: 'warning',
    wayOut: expect.stringContaining('login')
  })
})
