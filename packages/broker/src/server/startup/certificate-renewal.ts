// Keeps the certificates that `--secure` generated from expiring. The listeners reload the files themselves.
import path from 'node:path'
import type { PeriodicTask } from '@streambus/base/scheduling'
import { generatedCertificates, renewCertificates, throwIfExpired } from '../secure-setup/certificates.ts'
import { filesIn } from '../secure-setup/secure-files.ts'
import type { BrokerContext } from '../wiring/context.ts'

const CHECK_INTERVAL_MS = 60_000

/** Returns null for an operator's own certificates. Throws a message for the operator if one has expired. */
export function startCertificateRenewal(context: BrokerContext): PeriodicTask | null {
  const { config, clock, tasks, repeated } = context
  const { 'ssl.keystore.location': keystore, 'cluster.ssl.ca.location': clusterCa } = config.values
  const usedFiles = [clusterCa, keystore].filter(file => file !== '').map(file => path.resolve(file))
  const isUsed = (file: string): boolean => usedFiles.includes(file)
  const files = usedFiles
    .map(file => filesIn(path.dirname(file)))
    .findLast(each => [...generatedCertificates(each).keys()].some(isUsed))
  if (files === undefined) return null
  // An embedded broker has the files even if it uses no TLS.
  const usesTls = config.protocols.some(protocol => protocol.endsWith('SSL')) || config.adminListener?.isTls === true
  for (const [file, certificate] of generatedCertificates(files))
    if (usesTls && (file === files.authority || isUsed(file))) throwIfExpired(file, certificate, clock.wallMs())
  const log = context.log.named('security')
  return tasks.repeat(
    { name: 'certificate_renewal', isCritical: false, intervalMs: CHECK_INTERVAL_MS, firstDelayMs: 5_000 },
    () => {
      const running = context.running()
      if (running === null) return
      try {
        const time = { wallMs: clock.wallMs(), trustedMs: running.maintenance.retentionClock.nowMs() }
        for (const { file, previousExpiry } of renewCertificates(files, time)) {
          const fields = { event: 'certificate_renewed', path: file, previous_expiry: previousExpiry }
          if (file === files.broker) log.info('the certificate was renewed', fields)
          else
            log.warn(
              "the CA's certificate was renewed: replace the clients' copies before the previous one expires",
              fields
            )
        }
      } catch (error) {
        const message = `the certificate cannot be renewed: make ${files.directory} writable, with its ca.key`
        const fields = { event: 'certificate_renewal_failed', err: error as Error }
        repeated.remind('certificate renewal', { log, level: 'warn', message, fields })
      }
    }
  )
}
