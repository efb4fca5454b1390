/** Renders the chart's notes for a version of Kubernetes, which `helm install --dry-run` cannot choose. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CHART, render, type RenderOptions } from "../../support/chart/helm.ts";

export function renderNotes(options: RenderOptions): string {
  const chart = mkdtempSync(join(tmpdir(), "tenure-notes-"));
  try {
    cpSync(CHART, chart, { recursive: true });
    const notes = readFileSync(join(CHART, "templates", "NOTES.txt"), "utf8");
    const object = '{ kind: Notes, data: { text: {{ include "notes" . | toJson }} } }';
    writeFileSync(join(chart, "templates", "notes.yaml"), `{{- define "notes" }}${notes}{{ end }}\n---\n${object}\n`);
    return render({ ...options, chart }).get("Notes").data?.["text"] ?? "";
  } finally {
    rmSync(chart, { recursive: true });
  }
}
