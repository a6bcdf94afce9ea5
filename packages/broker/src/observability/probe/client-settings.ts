// Derives the probe's listener, TLS material and SASL credentials from the settings.
import type { Disk } from '@streambus/base'
import { readKeystore } from '@streambus/base/keystore'
import type { ClientLogin, ClientSecurity, ClientTls } from '@streambus/wire-client'
import { ConfigErrors } from '../../config/errors.ts'
import { NO_DYNAMIC_SETTINGS, protocolOf, resolveListener } from '../../config/listener-settings.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues, SettingName } from '../../config/schema.ts'
import { certificatesIn, readMaterial, readTrustAnchors, TlsProblem } from '../../security/tls/material.ts'

export function probedListener({ values, listeners }: Config): string {
  return values['probe.listener'].toUpperCase() || (listeners[0]?.name ?? '')
}

/** Reads the TLS files on each call, so that renewed certificates apply. Throws ConfigErrors. */
export function probeSecurity(config: Config, disk: Disk): ClientSecurity {
  const { values } = config
  const listener = probedListener(config)
  const protocol = protocolOf(config, listener)
  if (protocol === null) {
    const names = config.listeners.map(({ name }) => name).join(', ')
    throw new ConfigErrors([`probe.listener is "${listener}": must be one of ${names}`])
  }
  const hasTls = protocol.endsWith('SSL')
  const hasSasl = protocol.startsWith('SASL')
  const listenerValues = resolveListener(config, NO_DYNAMIC_SETTINGS, listener)
  const required: SettingName[] = hasSasl ? ['probe.sasl.username', 'probe.sasl.password'] : []
  if (hasTls && values['cluster.ssl.ca.location'] === '') required.push('probe.ssl.truststore.location')
  if (hasTls && listenerValues['ssl.client.auth'] === 'required') required.push('probe.ssl.keystore.location')
  const problems = required
    .filter(name => values[name] === '')
    .map(name => `${name} is not set: the probe needs it for listener ${listener}`)
  const login: ClientLogin = {
    mechanism: values['probe.sasl.mechanism'],
    username: values['probe.sasl.username'],
    password: values['probe.sasl.password']
  }
  if (hasSasl && !listenerValues['sasl.enabled.mechanisms'].includes(login.mechanism))
    problems.push(`probe.sasl.mechanism is ${login.mechanism}: must be in sasl.enabled.mechanisms of ${listener}`)
  if (problems.length > 0) throw new ConfigErrors(problems)
  return { tls: hasTls ? readTls(values, disk) : null, login: hasSasl ? login : null }
}

/** Why a listener with this broker's static settings would reject the probe's certificate chain; null if unknown. */
export function certificateProblem(pem: string, config: Config, disk: Disk, nowMs: number): string | null {
  const values = resolveListener(config, NO_DYNAMIC_SETTINGS, probedListener(config))
  if (values['ssl.client.auth'] === 'none') return null
  const subject = 'the certificate in probe.ssl.keystore.location'
  try {
    const chain = certificatesIn(pem, subject)
    const invalid = chain.find(({ validFrom, validTo }) => nowMs < Date.parse(validFrom) || nowMs > Date.parse(validTo))
    if (invalid !== undefined) return `${subject} is valid only from ${invalid.validFrom} to ${invalid.validTo}`
    const anchors = readTrustAnchors({ disk, readKeystore }, values).flatMap(each => certificatesIn(each, 'truststore'))
    const isTrusted = anchors.some(ca => chain.some(each => each.raw.equals(ca.raw) || each.verify(ca.publicKey)))
    return isTrusted || anchors.length === 0 ? null : `${subject} is not signed by a CA in the listener's truststore`
  } catch (error) {
    if (error instanceof TlsProblem) return null
    throw error
  }
}

function readTls(values: ConfigValues, disk: Disk): ClientTls {
  const sources = { disk, readKeystore }
  const settings = {
    'ssl.truststore.location': values['probe.ssl.truststore.location'] || values['cluster.ssl.ca.location'],
    'ssl.truststore.password': values['probe.ssl.truststore.password'],
    'ssl.truststore.certificates': '',
    'ssl.keystore.location': values['probe.ssl.keystore.location'],
    'ssl.keystore.password': values['probe.ssl.keystore.password'],
    'ssl.key.password': values['probe.ssl.keystore.password'],
    'ssl.keystore.certificate.chain': '',
    'ssl.keystore.key': ''
  }
  try {
    const identity = settings['ssl.keystore.location'] === '' ? {} : readMaterial(sources, settings)
    const ca = readTrustAnchors(sources, settings).join('')
    return { ...identity, ca, checksHostName: true, checksCertificate: true }
  } catch (error) {
    if (!(error instanceof TlsProblem)) throw error
    // The message begins with a setting's unprefixed name, or with the path of the keystore.
    const prefix = error.message.startsWith('ssl.') ? 'probe.' : 'probe.ssl.keystore.location '
    throw new ConfigErrors([prefix + error.message])
  }
}
