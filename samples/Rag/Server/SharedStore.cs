using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Web;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// Leader election among the processes that use one store. The holder of a file lock is the owner: it alone runs the server, the models
/// and the indexer. Every process sends its requests to the owner's <see cref="OwnerApi"/>, whose address is stored beside the lock.
/// </summary>
internal sealed class SharedStore(RagOptions options) : IDisposable
{
    public const string JoinOperation = "attach", ChatOperation = "chat";
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout.InfiniteTimeSpan };
    private readonly string _folder =
        Path.Combine(options.DataFolder, "locks", PassageStore.HashOf($"{options.Address}/{options.Collection}")[..12]);
    private HttpResponseMessage? _membership;

    /// <summary>The address of the last owner that selected this process's folders.</summary>
    private string? Owner { get; set; }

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
        Directory.CreateDirectory(_folder);
        FolderLock? held;
        while ((held = TryLock(_folder)) is null)
        {
            if (ReadAddress(_folder) is { } address && address != Owner)
            {
                await join(address);
            }
            await Task.Delay(PollInterval, ct);
        }
        WriteAddress(_folder, "");
        Owner = null;
        return held;
    }

    public void Publish(string address) => WriteAddress(_folder, Owner = address);

    /// <summary>The address that a lock's holder has stored beside it, or null.</summary>
    public static string? ReadAddress(string folder)
    {
        using var reader = new StreamReader(OpenAddress(folder, FileMode.OpenOrCreate));
        return reader.ReadLine();
    }

    public static void WriteAddress(string folder, string address)
    {
        using var writer = new StreamWriter(OpenAddress(folder, FileMode.Create));
        writer.Write(address);
    }

    /// <summary>Waits for an owner, and repeats the request after a failover.</summary>
    public async Task<T> CallAsync<T>(string operation, IReadOnlyList<string> folders, object request, CancellationToken ct) where T : class
    {
        while (true)
        {
            if (Owner is { } owner && await TryCallAsync<T>(owner, operation, folders, request, ct) is { } reply)
            {
                return reply;
            }
            await Task.Delay(PollInterval, ct);
        }
    }

    /// <summary>The same for a question. After a failover, the updates start again.</summary>
    public async Task<Answer> ChatAsync(IReadOnlyList<string> folders, ChatRequest request, Action<AnswerUpdate> show, CancellationToken ct)
    {
        while (true)
        {
            var call = new ScopedRequest<object>(folders, request);
            if (Owner is { } owner && await TryPostAsync<AnswerUpdate>(owner, ChatOperation, call, ct, IsLast) is { Answer: { } answer })
            {
                return answer;
            }
            await Task.Delay(PollInterval, ct);
        }

        bool IsLast(AnswerUpdate update)
        {
            show(update);
            return update.Answer is not null;
        }
    }

    /// <summary>Returns null if that owner has exited.</summary>
    public Task<T?> TryCallAsync<T>(string owner, string operation, IReadOnlyList<string> folders, object request, CancellationToken ct)
        where T : class => TryPostAsync<T>(owner, operation, new ScopedRequest<object>(folders, request), ct);

    /// <summary>Returns null if that owner has exited. The connection stays open, which keeps an assistant's folders pinned.</summary>
    public async Task<Joined?> TryJoinAsync(string owner, RagOptions request, CancellationToken ct)
    {
        var joined = await TryPostAsync<Joined>(owner, JoinOperation, request, ct);
        Owner = joined is null ? null : owner;
        return joined;
    }

    public void Dispose()
    {
        _membership?.Dispose();
        _http.Dispose();
    }

    /// <param name="isLast">Receives each line of a reply that has several.</param>
    private async Task<T?> TryPostAsync<T>(string owner, string operation, object body, CancellationToken ct, Predicate<T>? isLast = null)
        where T : class
    {
        HttpResponseMessage? reply = null;
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{owner}/{operation}") { Content = JsonContent.Create(body) };
            reply = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ct);
            if (reply.StatusCode == HttpStatusCode.BadGateway)
            {
                throw new InvalidOperationException($"{(await reply.Content.ReadFromJsonAsync<JsonElement>(ct)).GetProperty("error")}");
            }
            using var lines = new StreamReader(await reply.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(ct), leaveOpen: true);
            if (operation == JoinOperation)
            {
                (_membership, reply) = (reply, _membership);
            }
            while (await lines.ReadLineAsync(ct) is { } line)
            {
                if (JsonSerializer.Deserialize<T>(line, JsonSerializerOptions.Web) is { } value && isLast?.Invoke(value) != false)
                {
                    return value;
                }
            }
            return null;
        }
        catch (Exception e) when (e is IOException or HttpRequestException { StatusCode: not HttpStatusCode.RequestEntityTooLarge })
        {
            return null;
        }
        finally
        {
            reply?.Dispose();
        }
    }

    private static FileStream OpenAddress(string folder, FileMode mode) =>
        new(Path.Combine(folder, "address"), mode, FileAccess.ReadWrite, FileShare.ReadWrite);
}
