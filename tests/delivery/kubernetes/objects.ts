// The fields of Kubernetes objects that the checks read.
import type { Labels } from '../stack/manifests.ts'

export interface Container {
  readonly command?: readonly string[]
  readonly env?: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: {
      readonly fieldRef?: { readonly fieldPath: string }
      readonly configMapKeyRef?: { readonly name: string; readonly key: string }
    }
  }[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly readinessProbe: {
    readonly httpGet: { readonly path: string; readonly port: string }
    readonly failureThreshold: number
  }
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}

export interface Volume {
  readonly name: string
  readonly configMap?: { readonly name: string }
  readonly secret?: { readonly secretName: string }
  readonly persistentVolumeClaim?: { readonly claimName: string }
  readonly projected?: object
}

export interface Pod {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly uid: string
    readonly labels: Labels
    readonly deletionTimestamp?: string
  }
  readonly spec: {
    readonly nodeName?: string
    readonly serviceAccountName: string
    readonly initContainers?: readonly Container[]
    readonly containers: readonly [Container]
    readonly volumes: readonly Volume[]
  }
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] }
}

export interface List<T> {
  readonly items: readonly T[]
}

export function ordinalOf(pod: Pod): number {
  return Number(pod.metadata.labels['apps.kubernetes.io/pod-index'])
}

/** Whether the pod belongs to a Helm hook, not to the StatefulSet. */
export function isHook(pod: Pod): boolean {
  return 'job-name' in pod.metadata.labels
}

export function isReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find(({ type }) => type === 'Ready')
  return ready?.status === 'True' && metadata.deletionTimestamp === undefined
}
