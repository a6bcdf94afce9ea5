// Which clusters take the store's configuration from the default AWS profile. The region shows it, because without the
// URL's endpoint a broker that ignores the profile would contact AWS.
import fs from 'node:fs'
import { SpawnedBroker } from '@streambus/testkit'
import { expect, onTestFinished, test, vi } from 'vitest'
import { unpack } from '../../formats/archives.ts'
import { MockS3 } from '../../sim/kit/mock-s3.ts'
import { place } from './tiered-topic.ts'

test.each([
  ['a new', 'from-profile'],
  ['an upgraded', 'us-east-1']
])('%s cluster writes to the region %s', async (kind, region) => {
  const [root, mock] = [place(), await new MockS3().start()]
  onTestFinished(() => mock.stop())
  const profile = '[default]\nregion = from-profile\naws_access_key_id = key\naws_secret_access_key = secret'
  fs.writeFileSync(`${root}/profiles`, profile)
  vi.stubEnv('AWS_CONFIG_FILE', `${root}/profiles`)
  if (kind === 'an upgraded') {
    const earlierRelease = `${unpack(7, root)}/stopped`
    fs.cpSync(`${earlierRelease}/disk`, `${root}/data`, { recursive: true })
    const bytes = fs.readFileSync(`${earlierRelease}/store/cluster.json`)
    mock.objects.set('a/cluster.json', { bytes, writer: '' })
  }
  const broker = await SpawnedBroker.start({ dataDir: `${root}/data`, config: { 'remote.storage.url': mock.url('a') } })
  onTestFinished(() => broker.kill())
  const probe = () => mock.requests.find(({ key }) => key.startsWith('a/probes/'))
  await expect.poll(probe, { timeout: 30_000 }).toBeDefined()
  expect(probe()?.headers.authorization).toContain(`/${region}/`)
})
