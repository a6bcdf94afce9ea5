// Checks the chart with Helm alone: lint, the generated manifests, packaging and invalid values.
import assert from 'node:assert/strict'
import { parse, parseAllDocuments } from 'yaml'
import { CHART, renderManifests } from '../../../tools/kubernetes-manifests.ts'
import { readText } from '../stack/files.ts'
import type { ControlPlane } from './control-plane.ts'
import type { Step } from './release.ts'

const FEATURES = 'rack.enabled=true,tls.enabled=true,tls.issuerRef.name=ca,external.enabled=true,external.type=NodePort'
const MONITORING = ['serviceMonitor', 'rules', 'dashboards'].map(part => `monitoring.${part}.enabled=true`).join()

const INVALID: readonly (readonly [values: object, problem: RegExp])[] = [
  [{ replicas: 0 }, /replicas/],
  [{ tls: { enable: true } }, /enable/],
  [{ config: { 'log.dirs': '/other' } }, /config has log\.dirs/],
  [{ config: { log: { dirs: '/other' } } }, /config has log\.dirs/],
  [{ sasl: { enabled: true } }, /need tls\.enabled/],
  [{ tls: { issuerRef: { name: 'ca' } } }, /tls\.issuerRef has no effect/],
  [{ tls: { secretName: 'certificate' } }, /tls\.secretName has no effect/],
  [{ scaleDown: { decommission: false, clientSecretName: 'login' } }, /clientSecretName has no effect/],
  [{ monitoring: { rules: { set: 'small' } } }, /rules.set/],
  [{ ports: { kafka: 9093 } }, /ports\.brokers and ports\.kafka/],
  [{ external: { enabled: true, host: 'kafka.example.test' } }, /must contain \{id\}/],
  [{ external: { enabled: true, type: 'ClusterIP' } }, /external\.host is required/],
  [{ fullnameOverride: 'x'.repeat(45) }, /at most 44 characters/],
  [{ fullnameOverride: '123' }, /starts with a letter/]
]

export async function checkChart(plane: ControlPlane, step: Step): Promise<void> {
  await step('helm lint --strict', async () => {
    for (const values of ['replicas=3', 'replicas=1', `${FEATURES},external.host=kafka.example.test,${MONITORING}`])
      await plane.run('helm', ['lint', '--strict', CHART, `--set=${values}`])
  })
  await step('deploy/kubernetes is what the chart renders', async () => {
    for (const [file, text] of renderManifests()) assert.equal(readText(file), text, file)
  })
  await step('the packaged chart contains the rules and dashboards', async () => {
    const archive = /\S+\.tgz/.exec(await plane.run('helm', ['package', CHART, '-d', plane.folder]))?.[0] ?? ''
    const rendered = await plane.run('helm', ['template', archive, `--set=${MONITORING}`])
    assert.ok(rendered.includes('alert: Watchdog') && rendered.includes('streambus-starter.json'))
    const options = [`--set=${MONITORING},monitoring.rules.set=starter`, '--show-only=templates/prometheus-rules.yaml']
    const starter = parseAllDocuments(await plane.run('helm', ['template', archive, ...options]))
    assert.deepEqual(
      starter.map(document => document.toJS().spec),
      [parse(readText('alerts/starter/streambus-alerts.yml'))]
    )
  })
  await step('an external IP address is an IP SAN of the certificate', async () => {
    const values = `--set=${FEATURES},external.host=192.0.2.1`
    const rendered = await plane.run('helm', ['template', CHART, values, '--show-only=templates/certificates.yaml'])
    assert.match(rendered, /\.svc'\s+ipAddresses:\s+- 192\.0\.2\.1\n/)
  })
  await step('service account annotations and extra volumes are passed through', async () => {
    const serviceAccount = { annotations: { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::1:role/streambus' } }
    const volume = { name: 'remote', persistentVolumeClaim: { claimName: 'remote' } }
    const mount = { name: 'remote', mountPath: '/remote' }
    const input = JSON.stringify({ serviceAccount, extraVolumes: [volume], extraVolumeMounts: [mount] })
    const render = async (file: string) =>
      parse(await plane.run('helm', ['template', CHART, '--values=-', `--show-only=templates/${file}`], input))
    assert.deepEqual((await render('service-account.yaml')).metadata.annotations, serviceAccount.annotations)
    const pod = (await render('statefulset.yaml')).spec.template.spec
    assert.deepEqual(pod.volumes.at(-1), volume)
    assert.deepEqual(pod.containers[0].volumeMounts.at(-1), mount)
  })
  await step('a name that YAML would read as a boolean or null stays a string', async () => {
    const render = async (name: string): Promise<string> => {
      const values = [`--set=${FEATURES},external.host=kafka.example.test,${MONITORING}`, '--values=-']
      const input = JSON.stringify({ fullnameOverride: name, tls: { secretName: name, clusterCaSecretName: name } })
      const rendered = await plane.run('helm', ['template', CHART, ...values], input)
      // Kubernetes reads YAML 1.1.
      const objects = JSON.stringify(parseAllDocuments(rendered, { version: '1.1' }))
      return objects.replaceAll(/\b[0-9a-f]{64}\b/g, 'checksum')
    }
    const ordinary = await render('placeholder-name')
    for (const name of ['no', 'null']) assert.equal(await render(name), ordinary.replaceAll('placeholder-name', name))
  })
  await step('invalid values are rejected by name', async () => {
    for (const [values, problem] of INVALID)
      await assert.rejects(plane.run('helm', ['template', CHART, '--values=-'], JSON.stringify(values)), problem)
  })
}
