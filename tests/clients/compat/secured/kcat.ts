// Runs kcat (librdkafka) against a SASL_SSL listener.
import { run, runOk } from '../run.ts'
import type { SecureRoundTrip } from './entrance.ts'

export const withKcat: SecureRoundTrip = async ({ bootstrap, ca, login, topic, value }) => {
  const { code, stdout } = await run('kcat', ['-V'])
  if (code !== 0) return 'kcat is not on the PATH'
  // Debian's librdkafka cannot fetch tokens, and kcat cannot be given one.
  if ('token' in login && !/builtin\.features=.*oidc/.test(stdout.toString())) return 'its librdkafka has no OIDC'
  const mechanism =
    'token' in login
      ? {
          'sasl.oauthbearer.method': 'oidc',
          'sasl.oauthbearer.client.id': 'ann',
          'sasl.oauthbearer.client.secret': 'x'
        }
      : { 'sasl.username': login.username, 'sasl.password': login.password }
  const issuer = 'token' in login ? { 'sasl.oauthbearer.token.endpoint.url': login.tokenUrl } : {}
  const settings = {
    'security.protocol': 'SASL_SSL',
    'ssl.ca.location': ca,
    'sasl.mechanism': login.mechanism,
    ...mechanism,
    ...issuer
  }
  const options = ['-b', bootstrap, ...Object.entries(settings).flatMap(([name, text]) => ['-X', `${name}=${text}`])]
  await runOk('kcat', [...options, '-P', '-t', topic], { input: value })
  return (await runOk('kcat', [...options, '-C', '-t', topic, '-e', '-q', '-o', 'beginning']))
    .toString()
    .trim()
    .split('\n')
}
