using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>A list takes many requests, and one of them that fails for a moment must not cost the others.</summary>
public sealed class S3ListRetryTests
{
    private static readonly CancellationToken Never = CancellationToken.None;
    private static readonly ShortWaits s_time = new(TimeSpan.FromSeconds(5)); // pauses pass at once, requests take no time

    // In ordinal order. Servers have the last but one behind the last: they order by UTF-8.
    private static readonly string[] s_keys = ["a/1", "a/2", "a/3", "a/4", "a/5", "a/6", "a/7/\ud83d\ude00", "a/7/\uff21"];

    [Fact]
    public async Task A_list_goes_on_behind_what_it_gave_when_a_page_fails()
    {
        await using var fake = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        using var store = await S3ObjectStore.OpenAsync(fake.Options(S3Profile.Generic) with { ListPageKeys = 2 }, s_time, Never);
        foreach (var key in s_keys.Append("b"))
        {
            await store.PutAsync(key, new(new byte[1]), PutCondition.Always, Never);
        }

        var counting = new CountingObjectStore(store);
        IObjectStore retrying = RetryingObjectStore.ForReaders(new ReadOnlyObjectStore(counting), s_time);
        var found = new List<string>();
        var before = fake.Requests.Count;
        await foreach (var info in retrying.ListAsync("a/", Never))
        {
            fake.Faults.Enqueue(new S3Fault("LIST") { Status = 503, Code = "SlowDown" });
            found.Add(info.Key);
        }

        Assert.Equal(s_keys, found);
        Assert.InRange(fake.Requests.Count - before, 8, 16); // not the whole from the beginning for each
        counting.Dispose();
    }

    [Fact]
    public async Task A_list_that_goes_on_failing_is_given_up()
    {
        await using var fake = (await FakeS3.StartAsync()).As(S3Profile.Generic);
        using var store = await S3ObjectStore.OpenAsync(fake.Options(S3Profile.Generic), s_time, Never);
        for (var i = 0; i < 20; i++)
        {
            fake.Faults.Enqueue(new S3Fault("LIST") { Status = 503, Code = "SlowDown" });
        }

        var before = fake.Requests.Count;
        await Expect.KindAsync(
            ErrorKind.Unavailable, async () => await RetryingObjectStore.ForReaders(store, s_time).ListAsync("", Never).ToListAsync());
        Assert.Equal(before + 6, fake.Requests.Count);
    }
}
