using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Tests;

/// <summary>One process's connection to a bucket. It ignores cancellation, as a request that was already sent does.</summary>
public sealed class InterceptedObjects(MemoryObjectStore bucket) : IObjectStore
{
    /// <summary>Decides when a request is applied. The caller gets its reply when this returns, or what this throws.</summary>
    public Func<Request, Task> Intercept { get; set; } = request => request.ApplyAsync();

    /// <summary>Intercepts only the next request with this verb.</summary>
    public void Next(string verb, Func<Request, Task> intercept)
    {
        var (others, seen) = (Intercept, 0);
        Intercept = request => request.Verb == verb && Interlocked.Increment(ref seen) == 1 ? intercept(request) : others(request);
    }

    /// <summary>Holds the next request with this verb before it reaches the bucket.</summary>
    public (Task Reached, Action Resume) Hold(string verb)
    {
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Next(verb, async request =>
        {
            reached.SetResult();
            await resumed.Task;
            await request.ApplyAsync();
        });
        return (reached.Task, resumed.SetResult);
    }

    public void LoseNextReply() => Next("put", async request =>
    {
        await request.ApplyAsync();
        throw MiniMilvusException.Unavailable("injected: reply lost");
    });

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        var copy = new ReadOnlySequence<byte>(content.ToArray());
        return SendAsync("put", key, () => bucket.PutAsync(key, copy, condition, default));
    }

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        SendAsync("get", key, () => bucket.GetAsync(key, default));

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        SendAsync("get", key, () => bucket.GetRangeAsync(key, offset, bytes, default));

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) =>
        SendAsync("head", key, () => bucket.HeadAsync(key, default));

    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
    {
        foreach (var info in await SendAsync("list", prefix, () => bucket.ListAsync(prefix, default).ToListAsync(default)))
        {
            yield return info;
        }
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct) => await SendAsync("delete", key, async () =>
    {
        await bucket.DeleteAsync(key, default);
        return true;
    });

    private async ValueTask<T> SendAsync<T>(string verb, string key, Func<ValueTask<T>> apply)
    {
        Task<T>? reply = null;
        await Intercept(new Request(verb, key, () => Task.WhenAny(reply = ReplyAsync())));
        return await reply!;

        async Task<T> ReplyAsync() => await apply();
    }

    /// <param name="ApplyAsync">Never throws: an error of the bucket becomes the reply.</param>
    public sealed record Request(string Verb, string Key, Func<Task> ApplyAsync);
}
