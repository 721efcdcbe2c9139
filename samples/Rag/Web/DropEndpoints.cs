using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;

namespace MiniMilvus.Rag.Web;

/// <summary>Files from the browser: begin, send each, then have them read. And the jobs that read them.</summary>
internal static class DropEndpoints
{
    /// <summary>So much more than is allowed is taken off the line all the same: who is cut off while he sends does not hear why.</summary>
    private const long StillHeard = 16 << 20;

    public static void Map(IEndpointRouteBuilder app, PageParts parts, RestartRetry restarts, IndexingJobs jobs, IncomingFiles incoming)
    {
        app.MapPost("/api/drops", incoming.Begin);
        app.MapPost("/api/drops/{id:int}/files", async (int id, string name, HttpRequest request, CancellationToken ct) =>
                await incoming.AddAsync(id, name, request.Body, request.ContentLength, ct))
            .WithMetadata(new BodyLimit(parts.Limits.FileBytesMax + StillHeard));
        app.MapPost("/api/drops/{id:int}/read", (int id) =>
        {
            var files = incoming.Take(id);
            if (files.Count == 0)
            {
                throw new BadHttpRequestException("The upload contains no files.");
            }
            return jobs.Start(files.Count == 1 ? files[0].Name : $"{files.Count:N0} files", async (progress, ct) =>
            {
                try
                {
                    await restarts.RunAsync(again => parts.Library.AddFilesAsync(files, progress, again), ct);
                }
                finally
                {
                    incoming.Discard(id);
                }
            });
        });
        app.MapPost("/api/restore", ([FromBody] string[] paths) => jobs.Start(
                paths is [var only] ? only : $"{paths.Length:N0} files",
                (progress, ct) => restarts.RunAsync(again => parts.Library.RestoreAsync(paths, progress, again), ct),
                doing: "Restoring"))
            .WithMetadata(new BodyLimit(parts.Limits.FileBytesMax));
        app.MapDelete("/api/drops/{id:int}", incoming.Discard);
        app.MapDelete("/api/jobs/{id:int}", jobs.Stop);
    }

    private sealed record BodyLimit(long? MaxRequestBodySize) : IRequestSizeLimitMetadata;
}
