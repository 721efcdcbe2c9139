using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Store;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Leader election among the processes that use one store. The holder of a file lock is the owner: it alone runs the server, the models
/// and the indexer. Every process sends its requests to the owner's <see cref="OwnerApi"/>, whose address is stored beside the lock.
/// </summary>
internal sealed class SharedStore(RagOptions options) : IDisposable
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private readonly string _folder =
        Path.Combine(options.DataFolder, "locks", PassageStore.HashOf($"{options.Address}/{options.Collection}")[..12]);

    /// <summary>The address of the last owner that selected this process's folders.</summary>
    public string? Owner { get; set; }

    public static FolderLock? TryLock(string folder)
    {
        try
        {
            return FolderLock.FindOwner(folder) is null ? FolderLock.Acquire(folder) : null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            return null;
        }
    }

    /// <summary>Joins each new owner, until this process gets the lock.</summary>
    public async Task<FolderLock> FollowAsync(Func<string, Task> join, CancellationToken ct)
    {
        _ = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(_folder)
            : Directory.CreateDirectory(_folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        FolderLock? held;
        while ((held = TryLock(_folder)) is null)
        {
            using var reader = new StreamReader(OpenAddress(FileMode.OpenOrCreate));
            if (await reader.ReadLineAsync(ct) is { } address && address != Owner)
            {
                await join(address);
            }
            await Task.Delay(PollInterval, ct);
        }
        await OpenAddress(FileMode.Create).DisposeAsync();
        return held;
    }

    public void Publish(string address)
    {
        using var writer = new StreamWriter(OpenAddress(FileMode.Create));
        writer.Write(Owner = address);
    }

    /// <summary>Waits for an owner, and repeats the request after a failover.</summary>
    public async Task<T> CallAsync<T>(string operation, object request, CancellationToken ct) where T : class
    {
        while (true)
        {
            if (Owner is { } owner && await TryCallAsync<T>(owner, operation, request, ct) is { } reply)
            {
                return reply;
            }
            await Task.Delay(PollInterval, ct);
        }
    }

    /// <summary>Returns null if that owner has exited.</summary>
    public async Task<T?> TryCallAsync<T>(string owner, string operation, object request, CancellationToken ct) where T : class
    {
        try
        {
            using var reply = await _http.PostAsJsonAsync($"{owner}/{operation}", request, ct);
            return reply.StatusCode == HttpStatusCode.BadGateway
                ? throw new InvalidOperationException($"{(await reply.Content.ReadFromJsonAsync<JsonElement>(ct)).GetProperty("error")}")
                : await reply.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>(ct);
        }
        catch (HttpRequestException e) when (e.StatusCode != HttpStatusCode.RequestEntityTooLarge)
        {
            return null;
        }
    }

    public void Dispose() => _http.Dispose();

    private FileStream OpenAddress(FileMode mode) => new(Path.Combine(_folder, "address"), mode, FileAccess.ReadWrite, FileShare.ReadWrite);
}
