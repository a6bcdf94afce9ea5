# Generated from deploy/helm/streambus by "npm run kubernetes:manifests". Customize it with a patch.
# Pauses a rolling update while another broker is not ready, according to the Pod objects.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: streambus-update-pod
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: Pod
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        resources: [pods]
        operations: [DELETE]
    objectSelector:
      matchLabels:
        app: "streambus"
      matchExpressions:
        - key: apps.kubernetes.io/pod-index
          operator: Exists
  matchConditions:
    # Without service account credentials the controller manager may have any name. Unlike kubectl and the garbage
    # collector, the StatefulSet controller sends no propagation policy.
    - name: by-the-statefulset-controller
      expression: >-
        request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller' ||
        !request.userInfo.username.matches('^system:(serviceaccount:|node:|kube-scheduler$)') &&
        !has(request.options.propagationPolicy)
    # A broker that runs but is not ready may still be a voter or a leader.
    - name: of-a-running-broker
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && oldObject.status.phase == 'Running' &&
        (oldObject.status.?containerStatuses.orValue([]).exists(c, c.name == 'streambus' && has(c.state.running)) ||
        oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'))
  validations:
    - expression: >-
        params.metadata.name == oldObject.metadata.name ||
        !('apps.kubernetes.io/pod-index' in params.metadata.labels) ||
        !has(params.metadata.deletionTimestamp) &&
        params.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
      messageExpression: "'the update waits until ' + params.metadata.name + ' is ready'"
---
# Pauses a rolling update while another broker is not ready, according to the StatefulSet objects.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: streambus-update-statefulset
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: apps/v1
    kind: StatefulSet
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: [v1]
        resources: [pods]
        operations: [DELETE]
    objectSelector:
      matchLabels:
        app: "streambus"
      matchExpressions:
        - key: apps.kubernetes.io/pod-index
          operator: Exists
  matchConditions:
    # Without service account credentials the controller manager may have any name. Unlike kubectl and the garbage
    # collector, the StatefulSet controller sends no propagation policy.
    - name: by-the-statefulset-controller
      expression: >-
        request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller' ||
        !request.userInfo.username.matches('^system:(serviceaccount:|node:|kube-scheduler$)') &&
        !has(request.options.propagationPolicy)
    # A broker that runs but is not ready may still be a voter or a leader.
    - name: of-a-running-broker
      expression: >-
        !has(oldObject.metadata.deletionTimestamp) && oldObject.status.phase == 'Running' &&
        (oldObject.status.?containerStatuses.orValue([]).exists(c, c.name == 'streambus' && has(c.state.running)) ||
        oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'))
  validations:
    - expression: >-
        !oldObject.metadata.?ownerReferences.orValue([]).exists(owner, owner.uid == params.metadata.uid) ||
        params.status.currentRevision == params.status.updateRevision ||
        params.status.currentRevision != oldObject.metadata.labels['controller-revision-hash'] ||
        params.status.?readyReplicas.orValue(0) >= params.spec.replicas -
        (oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True') ? 0 : 1)
      message: the update waits until all other brokers are ready
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: streambus-update-pod
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  policyName: streambus-update-pod
  validationActions: [Deny]
  # Selects in the namespace of the deleted pod.
  paramRef:
    selector:
      matchLabels:
        app: "streambus"
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: streambus-update-statefulset
  labels:
    app: "streambus"
    app.kubernetes.io/name: streambus
    app.kubernetes.io/component: broker
    app.kubernetes.io/part-of: streambus
spec:
  policyName: streambus-update-statefulset
  validationActions: [Deny]
  # Selects in the namespace of the deleted pod.
  paramRef:
    selector:
      matchLabels:
        app: "streambus"
    parameterNotFoundAction: Allow
