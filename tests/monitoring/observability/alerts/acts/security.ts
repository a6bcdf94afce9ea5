// Acts that make security alerts fire: wrong passwords, denied requests, a lost audit log, an old certificate.
import fs from 'node:fs'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { tempDir } from '@streambus/testkit'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import { passwordScenario } from '../../../../../tools/drill/security.ts'
import { mountTmpfs, reasonToSkip } from '../../../../faults/durability/mounts.ts'
import { type Act, drillOn } from '../act.ts'
import { RawClient } from '../raw-client.ts'
import { repeatAtRate } from '../steady.ts'

const DISK_BYTES = 1024 * 1024
const PAGE = Buffer.alloc(4096)

const wrongPasswords: Act = {
  name: passwordScenario.name,
  alerts: passwordScenario.alerts,
  async perform(stage) {
    const config = { 'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT', 'sasl.enabled.mechanisms': 'PLAIN' }
    await passwordScenario.run(drillOn(await stage.startBroker({ config }), stage))
  }
}

const deniedRequests: Act = {
  name: 'a client that may not read',
  alerts: ['AuthorizationDenialsHigh'],
  async perform(stage) {
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
    const { bootstrap } = await stage.startBroker({ config: { 'authorizer.class.name': authorizer } })
    const client = await RawClient.open(bootstrap)
    await repeatAtRate(stage.signal, 20, async () => {
      const errorName = await client.fetch('secret')
      if (errorName !== 'TOPIC_AUTHORIZATION_FAILED') throw new Error(`the client is answered with ${errorName}`)
    })
    client.close()
  }
}

const lostAudit: Act = {
  name: 'an audit log without room',
  alerts: ['AuditEventsDropped'],
  whyNot: () => reasonToSkip(['mount', 'umount'], true),
  async perform(stage) {
    const disk = mountTmpfs(DISK_BYTES, stage.cleanup)
    const config = { 'audit.log.path': path.join(disk, 'audit.log') }
    const { bootstrap } = await stage.startBroker({ config })
    const other = path.join(disk, 'another-program')
    try {
      for (;;) fs.appendFileSync(other, PAGE)
    } catch {
      stage.say('the disk of the audit log is full')
    }
    let count = 0
    await repeatAtRate(stage.signal, 5, () => mustRun(bootstrap, ['topic', 'create', `unaudited-${count++}`]))
    fs.rmSync(other)
  }
}

const oldCertificate: Act = {
  name: 'a certificate that runs out',
  alerts: ['TlsCertificateExpiring'],
  async perform(stage) {
    const directory = tempDir('certificate')
    stage.cleanup.add('certificate', () => directory.remove())
    const file = path.join(directory.path, 'broker.pem')
    const show = (days: number): void => {
      const made = makeCertificate({ commonName: 'broker', authority: null, fromMs: Date.now(), days })
      fs.writeFileSync(file, made.key + made.certificate)
    }
    show(0.3)
    const config = { 'listener.security.protocol.map': 'PLAINTEXT:SSL', 'ssl.keystore.location': file }
    await stage.startBroker({ config })
    await untilAborted(stage.signal)
    show(300)
  }
}

export const securityActs: readonly Act[] = [oldCertificate, wrongPasswords, deniedRequests, lostAudit]
