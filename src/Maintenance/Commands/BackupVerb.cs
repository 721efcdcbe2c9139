using System.Collections.Immutable;
using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Transport;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>What <c>backup</c> was asked for.</summary>
internal sealed record BackupRequest(string Database, string Collection, string To, string? At);

/// <summary>What <c>restore</c> was asked for.</summary>
/// <param name="From">The backup's folder.</param>
/// <param name="Server">HOST:PORT of the Milvus API, or https://HOST:PORT.</param>
/// <param name="Database">Null = the one it was in.</param>
/// <param name="Collection">Null = the name it had.</param>
/// <param name="IsCheck">Only read the backup.</param>
internal sealed record RestoreRequest(string From, string Server, string? Database, string? Collection, bool IsCheck)
{
    /// <summary>For a server that asks its clients for one.</summary>
    public SslStreamCertificateContext? Certificate { get; init; }

    /// <summary>Null keeps the number of the source.</summary>
    public int? Shards { get; init; }

    public bool Resumes { get; init; }

    public bool RevivesExpired { get; init; }
}

/// <summary>
/// <c>minimilvus backup</c> and <c>minimilvus restore</c>: a collection or a deployment as it was at one tick, to a folder, and back
/// through any server.
/// </summary>
internal static class BackupVerb
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    public static async Task<int> BackupAsync(CommandContext command, BackupRequest request, CancellationToken ct)
    {
        var point = BackupPoint.Parse(request.At);
        var output = command.Output;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        using var folder = await BackupFolder.CreateAsync(request.To, ct);
        var run = new BackupRun(await BackupSource.OfAsync(deployment, ct), command.Time);
        await run.RunAsync(catalog => [BackupRun.Find(catalog, (request.Database, request.Collection))], _ => new(folder.Store), point, ct);
        var manifest = run.Finished.Values.Single().Manifest;
        folder.Keep();
        await output.WriteLineAsync($"backed up {Describe(manifest)} to {folder.Path}");
        foreach (var shard in manifest.Shards)
        {
            await output.WriteLineAsync($"  {shard.Channel}: log entries before {shard.Until}");
        }

        return await ConcludeAsync([], manifest.Gaps, output);
    }

    public static async Task<int> BackupAllAsync(CommandContext command, string to, CancellationToken ct)
    {
        var output = command.Output;
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        using var folder = await BackupFolder.CreateAsync(to, ct);
        var (whole, _) = await DeploymentBackup.WriteAsync(
            deployment, folder.Store, id => folder.CreateStoreAsync(id, ct), manifest => output.WriteLineAsync(
                $"backed up {Describe(manifest)} to {BackupFolder.PathOf(folder.Path, manifest.Collection.Id)}"), command.Time, ct);
        folder.Keep();
        await output.WriteLineAsync($"backed up {Describe(whole)} to {folder.Path}");
        return await ConcludeAsync(whole.LeftOut, whole.Gaps, output);
    }

    public static async Task<int> RestoreAsync(RestoreRequest request, TextWriter output, TimeProvider time, CancellationToken ct)
    {
        var store = BackupFolder.View(request.From);
        var whole = await DeploymentBackup.FindAsync(store, ct);
        if (whole is null ? request.Resumes : (request.Collection ?? request.Database) is not null)
        {
            throw MiniMilvusException.Invalid(whole is null ? "--resume applies only to the backup of a deployment"
                : "--collection and --database do not apply to a whole deployment; to restore one collection, "
                    + "pass its folder, which `restore --check` lists");
        }

        var folders = whole?.Collections.Select(id => BackupFolder.PathOf(request.From, id)) ?? [request.From];
        var backups = await folders.ToAsyncEnumerable().Select(VerifyAsync).ToListAsync(ct);
        var gaps = whole?.Gaps ?? backups[0].Manifest.Gaps;
        if (request.IsCheck)
        {
            return await ConcludeAsync(whole?.LeftOut ?? [], gaps, output);
        }

        using var connections = Connect(request.Certificate);
        var invoker = connections.Connect(request.Server);
        if (whole is null)
        {
            var target = new RestoreTarget(invoker, request.Server, request.Database ?? backups[0].Manifest.Collection.Database, time);
            await RestoreJob.ReportUnfinishedAsync(await target.CollectionsAsync(ct), output);
            await RestoreCollectionAsync(backups[0], request, invoker, output, time, ct);
            return await ConcludeAsync([], gaps, output);
        }

        await new DeploymentRestore(whole, backups, invoker, request.Server, output, time) { Resumes = request.Resumes }
            .RunAsync(backup => RestoreCollectionAsync(backup, request, invoker, output, time, ct), ct);
        await output.WriteLineAsync($"restored {Describe(whole)} at {request.Server}");
        return await ConcludeAsync(whole.LeftOut, gaps, output);

        async ValueTask<BackupReader> VerifyAsync(string folder, CancellationToken token)
        {
            var backup = await BackupReader.OpenAsync(BackupFolder.View(folder), token);
            var bytes = await backup.VerifyAsync(token);
            await output.WriteLineAsync(FormattableString.Invariant(
                $"{Describe(backup.Manifest)}, {bytes} bytes: backup verified{(whole is null ? "" : $" in {folder}")}"));
            foreach (var problem in backup.HarmlessDamage)
            {
                await output.WriteLineAsync($"note: all rows are intact, although {problem}");
            }

            return backup;
        }
    }

    /// <summary>Connections to the Milvus API, with the login in MILVUS_TOKEN.</summary>
    public static Connections Connect(SslStreamCertificateContext? certificate) => new(
        ClientToken.FromEnvironment() is { } token
            ? new Metadata.Entry("authorization", Convert.ToBase64String(Encoding.UTF8.GetBytes(token)))
            : null, certificate);

    private static async Task RestoreCollectionAsync(
        BackupReader backup, RestoreRequest request, CallInvoker invoker, TextWriter output, TimeProvider time, CancellationToken ct)
    {
        var (database, name) =
            (request.Database ?? backup.Manifest.Collection.Database, request.Collection ?? backup.Manifest.Collection.Name);
        var target = new RestoreTarget(invoker, request.Server, database, time);
        var said = time.GetTimestamp();
        var job = new RestoreJob(backup, target, RandomNumberGenerator.GetHexString(8, lowercase: true), output, time)
        {
            Shards = request.Shards,
            RevivesExpired = request.RevivesExpired,
        };
        await job.RunAsync(name, async rows =>
        {
            if (time.GetElapsedTime(said) >= ProgressInterval)
            {
                said = time.GetTimestamp();
                await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{rows} of {backup.Manifest.Rows} rows"));
            }
        }, ct);
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"restored {job.Rows} rows into collection '{name}' of database '{database}' at {request.Server}"
            + $"{(job.IsLoaded ? ", loaded" : backup.Manifest.Collection.IsLoaded ? "; not loaded" : "; not loaded, as in the source")}"));
        if (job.ExpiredRows > 0)
        {
            await output.WriteLineAsync(FormattableString.Invariant(
                $"left out: {job.ExpiredRows} expired rows of collection '{name}'; --revive-expired restores them too"));
        }
    }

    /// <returns>The exit code.</returns>
    private static async Task<int> ConcludeAsync(ImmutableArray<string> leftOut, ImmutableArray<string> gaps, TextWriter output)
    {
        foreach (var line in leftOut.Except(gaps).Select(item => $"left out: {item}").Concat(gaps.Select(gap => $"INCOMPLETE {gap}")))
        {
            await output.WriteLineAsync(line);
        }

        return gaps.IsEmpty ? 0 : 1;
    }

    private static string Describe(DeploymentManifest whole) => string.Create(
        CultureInfo.InvariantCulture,
        $"{whole.Databases.Count(d => d.Name != "default") + 1} databases, {whole.Collections.Length} collections, "
        + $"{whole.Aliases.Length} aliases, {whole.Access?.Users.Count ?? 0} users and {whole.Access?.Grants.Length ?? 0} grants");

    private static string Describe(BackupManifest manifest) => string.Create(
        CultureInfo.InvariantCulture,
        $"collection '{manifest.Collection.Name}' at tick {manifest.Tick.Value} "
        + $"({DateTimeOffset.FromUnixTimeMilliseconds(manifest.Tick.UnixMilliseconds):yyyy-MM-dd'T'HH:mm:ss.fff'Z'}): "
        + $"{manifest.Rows} rows in {manifest.Segments.Length} segments");
}
