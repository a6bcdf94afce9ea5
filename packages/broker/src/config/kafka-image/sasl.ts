// Derives the SASL settings and users from a JAAS file or from the user lists of Bitnami's image.
import { parseJaasFile } from '../../security/sasl/jaas.ts'
import { BITNAMI_CONFIG, type ImageVariables, type SettingLookup } from './variables.ts'

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule'
const LOGIN_CONFIG = /-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)/

/** Configures the SASL `listeners`. Returns the initial SCRAM users, as lines in the format of `scram.users.file`. */
export function readSasl(
  image: ImageVariables,
  listeners: readonly string[],
  lookup: SettingLookup
): readonly string[] {
  if (listeners.length === 0) return []
  if (image.isBitnami) image.setDefault('sasl.enabled.mechanisms', 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512')
  const file = jaasFile(image)
  // Derive nothing if sasl.jaas.config is set, because the derived listener-prefixed settings would override it.
  const targetListeners = lookup('sasl.jaas.config') === '' ? listeners : []
  if (file !== null) readJaasFile(image, file, targetListeners)
  if (!image.isBitnami) return []
  const users = clientUsers(image)
  if (users.length === 0 && file === null) {
    image.notes.push("KAFKA_CLIENT_PASSWORDS is not set, and Bitnami's default user is not created")
  }
  const interBrokerListener = (lookup('inter.broker.listener.name') || 'INTERNAL').toUpperCase()
  for (const listener of file === null ? targetListeners : []) {
    const listenerUsers = listener === interBrokerListener ? [...users, ...interBrokerUser(image)] : users
    const options = listenerUsers.map(({ name, password }) => `${quote(`user_${name}`)}=${quote(password)}`)
    if (listenerUsers.length === 0) continue
    const variables = listenerUsers.flatMap(user => user.variables)
    image.setDefault(jaasName(listener, 'plain'), `${PLAIN_MODULE} required ${options.join(' ')};`, ...variables)
  }
  const mechanisms = new Set(
    lookup('sasl.enabled.mechanisms')
      .toUpperCase()
      .match(/SCRAM-SHA-(256|512)/g)
  )
  return [...mechanisms].flatMap(mechanism =>
    users.map(({ name, password, variables }) => {
      for (const variable of variables) image.usedVariables.add(variable)
      return `${mechanism}=[name="${name}",password="${password}"]`
    })
  )
}

interface JaasFile {
  readonly path: string
  readonly variable: string
}

function jaasFile(image: ImageVariables): JaasFile | null {
  for (const { text, variable } of ['KAFKA_OPTS', 'EXTRA_ARGS'].map(name => image.textOrFile(name))) {
    const [, path] = LOGIN_CONFIG.exec(text) ?? []
    if (path !== undefined) return { path, variable }
  }
  const path = BITNAMI_CONFIG.map(directory => `${directory}/kafka_jaas.conf`).find(each => image.exists(each))
  return path === undefined ? null : { path, variable: "Bitnami's kafka_jaas.conf" }
}

/** As in Kafka, a listener uses the section `listener.KafkaServer` if there is one, and `KafkaServer` otherwise. */
function readJaasFile(image: ImageVariables, { path, variable }: JaasFile, listeners: readonly string[]): void {
  const sections = parseJaasFile(image.readSecretFile(path, variable))
  if ('problem' in sections) {
    image.problems.push(`the JAAS file ${path} (${variable}) is invalid: ${sections.problem}`)
    return
  }
  for (const listener of listeners) {
    const entries = sections.get(`${listener.toLowerCase()}.KafkaServer`) ?? sections.get('KafkaServer') ?? []
    for (const { module, options } of entries) {
      const [, mechanism] = /^org\.apache\.kafka\.common\.security\.(plain|scram|oauthbearer)\./.exec(module) ?? []
      if (mechanism === undefined) {
        image.problems.push(`the JAAS file ${path} (${variable}) has the unsupported login module ${module}: remove it`)
      } else if (mechanism !== 'scram') {
        const text = [...options].map(([name, value]) => `${quote(name)}=${quote(value)}`).join(' ')
        image.setDefault(jaasName(listener, mechanism), `${module} required ${text};`, variable)
      }
    }
  }
}

interface User {
  readonly name: string
  readonly password: string
  readonly variables: readonly string[]
}

/** Creates only users with an explicit password, because Bitnami's default password is public. */
function clientUsers(image: ImageVariables): readonly User[] {
  const users = image.textOrFile('KAFKA_CLIENT_USERS')
  const passwordList = image.textOrFile('KAFKA_CLIENT_PASSWORDS')
  if (users.text === '' && passwordList.text === '') return []
  const names = (users.text || 'user').match(/[^\s,;]+/g) ?? []
  const passwords = passwordList.text.match(/[^\s,;]+/g) ?? []
  const variables = [users.variable, passwordList.variable]
  if (names.length !== passwords.length || `${users.text}${passwordList.text}`.includes('"')) {
    image.problems.push(`${variables.join(' and ')} must list one password for each user, without double quotes`)
    return []
  }
  return names.map((name, i) => ({ name, password: passwords[i] ?? '', variables }))
}

function interBrokerUser(image: ImageVariables): readonly User[] {
  const name = image.textOrFile('KAFKA_INTER_BROKER_USER')
  const password = image.textOrFile('KAFKA_INTER_BROKER_PASSWORD')
  const variables = [name.variable, password.variable]
  return password.text === '' ? [] : [{ name: name.text || 'user', password: password.text, variables }]
}

function jaasName(listener: string, mechanism: string): string {
  return `listener.name.${listener.toLowerCase()}.${mechanism}.sasl.jaas.config`
}

function quote(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`
}
