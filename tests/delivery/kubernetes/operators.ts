// Replaces cert-manager, the Prometheus operator's CRDs and a cloud's load balancers.
import { createPrivateKey } from 'node:crypto'
import { issue } from '../../clients/security/pki.ts'
import type { ControlPlane } from './control-plane.ts'
import type { List } from './objects.ts'

const KINDS = {
  'cert-manager.io': ['Certificate', 'Issuer'],
  'monitoring.coreos.com': ['ServiceMonitor', 'PrometheusRule']
}

/** The definitions accept any fields. */
export async function defineCustomResources(plane: ControlPlane): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
  const versions = [{ name: 'v1', served: true, storage: true, schema }]
  for (const [group, kinds] of Object.entries(KINDS)) {
    for (const kind of kinds) {
      const plural = `${kind.toLowerCase()}s`
      await plane.request('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
        metadata: { name: `${plural}.${group}` },
        spec: { group, scope: 'Namespaced', names: { kind, plural }, versions }
      })
    }
  }
}

interface Certificate {
  readonly spec: {
    readonly secretName: string
    readonly commonName: string
    readonly dnsNames?: string[]
    readonly isCA?: boolean
  }
}

/** Creates the Secret of each Certificate, with the keys and the key encoding that cert-manager uses. */
export async function issueCertificates(plane: ControlPlane, namespace: string): Promise<void> {
  const issuer = issue('Test issuer', null)
  const route = `/apis/cert-manager.io/v1/namespaces/${namespace}/certificates`
  for (const { spec } of (await plane.request<List<Certificate>>('GET', route)).items) {
    const { certificate, key } = issue(spec.commonName, spec.isCA ? null : issuer, { hosts: spec.dnsNames ?? [] })
    await plane.request('POST', `/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name: spec.secretName },
      type: 'kubernetes.io/tls',
      stringData: {
        'tls.crt': certificate,
        'tls.key': createPrivateKey(key).export({ type: 'sec1', format: 'pem' }),
        'ca.crt': spec.isCA ? certificate : issuer.certificate
      }
    })
  }
}

export async function assignLoadBalancer(plane: ControlPlane, service: string, ingress: object): Promise<void> {
  await plane.request('PATCH', `${service}/status`, { status: { loadBalancer: { ingress: [ingress] } } })
}
