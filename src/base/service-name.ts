/** The namespace in the DNS name of a Kubernetes Service, which has the form SERVICE.NAMESPACE.svc.DOMAIN. */

const NAMESPACE = /(?<=^[^.]+\.)[^.]+(?=\.svc(?:\.|$))/u;

/** Returns undefined for a name of another form. */
export function namespaceOf(service: string): string | undefined {
  return NAMESPACE.exec(service)?.[0];
}

/** The name of the same Service in the given namespace. A name of another form is returned unchanged. */
export function withNamespace(service: string, namespace: string): string {
  return service.replace(NAMESPACE, () => namespace);
}
