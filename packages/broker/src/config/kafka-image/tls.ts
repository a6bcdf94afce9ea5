// Derives the TLS settings from the file conventions of the Apache, Confluent and Bitnami images.
import { BITNAMI_CONFIG, type ImageVariables } from './variables.ts'

const SECRETS_DIRECTORY = '/etc/kafka/secrets'

/** Derives the TLS settings. `listeners` has the names of the TLS listeners. */
export function readTls(image: ImageVariables, listeners: readonly string[]): void {
  dropObsoleteProtocols(image)
  if (listeners.length === 0) return
  readSecretsDirectory(image)
  readBitnamiStores(image)
  const setIfAbsent = (name: string, variable: string): void => {
    const value = image.textOrFile(variable)
    if (!image.settings.has(name)) image.set(name, value.text, value.variable)
  }
  setIfAbsent('ssl.client.auth', 'KAFKA_TLS_CLIENT_AUTH')
  for (const name of listeners) {
    setIfAbsent(`listener.name.${name.toLowerCase()}.ssl.client.auth`, `KAFKA_TLS_${name}_CLIENT_AUTH`)
  }
}

/** Removes TLS 1.0 and 1.1, which many configurations still list and the Kafka images' JVMs also disable. */
function dropObsoleteProtocols(image: ImageVariables): void {
  for (const { name, text, variables } of image.settings.values()) {
    if (!name.endsWith('ssl.enabled.protocols')) continue
    const supportedProtocols = text.split(',').filter(protocol => !/^TLSv1(\.1)?$/.test(protocol.trim()))
    image.set(name, supportedProtocols.join(','), ...variables)
  }
}

/** Follows the Apache and Confluent images, whose variables name files in one secrets directory. */
function readSecretsDirectory(image: ImageVariables): void {
  for (const store of ['keystore', 'truststore', 'key']) {
    const filename = `KAFKA_SSL_${store.toUpperCase()}_FILENAME`
    const credentials = `KAFKA_SSL_${store.toUpperCase()}_CREDENTIALS`
    if (store !== 'key' && image.text(filename) !== '') {
      image.set(`ssl.${store}.location`, `${SECRETS_DIRECTORY}/${image.text(filename)}`, filename)
    }
    if (image.text(credentials) === '') continue
    const password = image.readSecretFile(`${SECRETS_DIRECTORY}/${image.text(credentials)}`, credentials)
    image.set(`ssl.${store}.password`, password, credentials)
  }
}

/** Follows Bitnami's image, where the files have fixed names and client certificates are required by default. */
function readBitnamiStores(image: ImageVariables): void {
  const find = (name: string): string | undefined =>
    BITNAMI_CONFIG.map(directory => `${directory}/certs/kafka.${name}`).find(path => image.exists(path))
  const type = image.textOrFile('KAFKA_TLS_TYPE')
  const isPem = type.text.toUpperCase() === 'PEM'
  const keystore = find(isPem ? 'keystore.pem' : 'keystore.jks')
  // A stray KAFKA_CFG_ variable often makes `isBitnami` true for an Apache or Confluent configuration, so also check
  // for the keystore variable of those images.
  if (keystore === undefined && (!image.isBitnami || image.text('KAFKA_SSL_KEYSTORE_FILENAME') !== '')) return
  image.usedVariables.add(type.variable)
  image.setDefault('ssl.client.auth', 'required')
  const truststoreVariable = 'KAFKA_TLS_TRUSTSTORE_FILE'
  const truststore = image.text(truststoreVariable) || find(isPem ? 'truststore.pem' : 'truststore.jks')
  if (truststore !== undefined) image.setDefault('ssl.truststore.location', truststore, truststoreVariable)
  if (keystore !== undefined) {
    image.setDefault(isPem ? 'ssl.keystore.certificate.chain' : 'ssl.keystore.location', keystore)
    if (isPem) image.setDefault('ssl.keystore.key', find('keystore.key') ?? keystore)
  }
  const { text, variable } = image.textOrFile('KAFKA_CERTIFICATE_PASSWORD')
  const protectedParts = isPem ? ['key'] : ['key', 'keystore', 'truststore']
  for (const part of text === '' ? [] : protectedParts) image.setDefault(`ssl.${part}.password`, text, variable)
}
