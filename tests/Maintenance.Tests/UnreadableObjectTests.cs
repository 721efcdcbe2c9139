using MiniMilvus.Core.Errors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

public sealed class UnreadableObjectTests
{
    [Fact]
    public async Task Check_finds_the_damage_of_later_collections_before_it_fails() // D6
    {
        const string Denied = "segments/1/2/3/100-4.col", Damaged = "segments/5/6/7/100-8.col";
        var store = new InterceptedObjects(new MemoryObjectStore())
        {
            Intercept = request => request is ("get", Denied, _) ? throw MiniMilvusException.Unavailable("denied") : request.ApplyAsync(),
        };
        await store.PutAsync(Denied, new([1]), PutCondition.Always, default);
        await store.PutAsync(Damaged, new([1]), PutCondition.Always, default);

        await using var findings = new ObjectCheck(store, _ => default).CheckAsync(default).GetAsyncEnumerator();

        Assert.True(await findings.MoveNextAsync());
        Assert.Contains(Damaged, findings.Current.Problem, StringComparison.Ordinal);
        await Expect.KindAsync(ErrorKind.Unavailable, () => findings.MoveNextAsync().AsTask());
    }
}
