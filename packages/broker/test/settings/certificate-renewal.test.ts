import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { ManualClock, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { renewCertificates } from '../../src/server/secure-setup/certificates.ts'
import { filesIn, makeFiles } from '../../src/server/secure-setup/index.ts'
import { brokerWith, ON_FILES } from './configured-broker.ts'

const DAY_MS = 86_400_000

async function filesOfAge(days: number) {
  const directory = tempDir('renewal')
  onTestFinished(() => directory.remove())
  const files = filesIn(directory.path)
  const make = (ageDays: number, isRenewal: boolean) =>
    makeFiles({ directory: directory.path, hosts: ['shop.test'], nowMs: Date.now() - ageDays * DAY_MS, isRenewal })
  await make(days, false)
  const start = (clock = new ManualClock(Date.now())) =>
    brokerWith(
      { 'ssl.keystore.location': files.broker, 'admin.listener': 'https://127.0.0.1:0' },
      { ...ON_FILES, clock }
    )
  const certificateIn = (file: string) => new X509Certificate(readFileSync(file))
  const daysLeft = (file: string) => Math.round((Date.parse(certificateIn(file).validTo) - Date.now()) / DAY_MS)
  return { files, make, start, certificateIn, daysLeft }
}

test.each([
  { days: 500, daysLeft: 325 },
  { days: 600, daysLeft: 825 }
])('a running broker renews a certificate of $days days in the last third of its validity', async expected => {
  const { files, start, certificateIn, daysLeft } = await filesOfAge(expected.days)
  const clock = new ManualClock(Date.now())
  await start(clock)
  clock.advance(5_000)
  expect([daysLeft(files.broker), certificateIn(files.broker).checkHost('shop.test')]).toEqual([
    expected.daysLeft,
    'shop.test'
  ])
})

test('a renewed CA still signs for clients that have the old one', async () => {
  const { files, make, start, certificateIn, daysLeft } = await filesOfAge(2_500)
  await make(600, true)
  const [oldCa, clock] = [certificateIn(files.authority), new ManualClock(Date.now())]
  const { logs } = await start(clock)
  clock.advance(5_000)
  const certificate = certificateIn(files.broker)
  expect([daysLeft(files.authority), daysLeft(files.broker)]).toEqual([3_650, 825])
  expect([certificate.checkIssued(oldCa), certificate.verify(oldCa.publicKey)]).toEqual([true, true])
  expect(logs.filter(({ event }) => event === 'certificate_renewed')).toHaveLength(2)
})

test('a wrong clock renews nothing, and a certificate from the future is replaced', async () => {
  const { files, make, start, certificateIn, daysLeft } = await filesOfAge(10)
  const clock = new ManualClock(Date.now())
  await start(clock)
  clock.jumpWall(700 * DAY_MS)
  clock.advance(60_000)
  expect(daysLeft(files.broker)).toBe(815)
  clock.jumpWall(-700 * DAY_MS)
  await make(-700, true)
  clock.advance(61_000)
  expect(Date.parse(certificateIn(files.broker).validFrom)).toBeLessThan(clock.wallMs())
})

test('a clock that is far behind does not shorten a certificate', async () => {
  const { files, make, daysLeft } = await filesOfAge(1_000)
  await make(10, true)
  const wallMs = Date.now() - 900 * DAY_MS
  renewCertificates(files, { wallMs, trustedMs: wallMs })
  expect(daysLeft(files.broker)).toBeGreaterThanOrEqual(815)
})

test('a rarely used broker renews its certificate although its retention clock is a year behind', async () => {
  const { files, daysLeft } = await filesOfAge(600)
  const time = { wallMs: Date.now(), trustedMs: Date.now() - 365 * DAY_MS }
  expect([renewCertificates(files, time).length, daysLeft(files.broker)]).toEqual([1, 825 - 365])
})

test.each([826, 3_651])('after %i days, startup fails with the command that renews the certificates', async days => {
  const { files, make, start } = await filesOfAge(days)
  await expect(start()).rejects.toThrow(`streambus secure init --renew --dir ${files.directory}`)
  await make(0, true)
  await start()
})
