using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>A user who has only the privilege Insert adds rows and replaces none (S17).</summary>
public sealed class InsertPrivilegeTests : IAsyncLifetime
{
    private const string Ann = "ann";
    private const string Remedy = "needs the privilege Upsert or Delete";

    private readonly SubscriptionServer _server = SecuredUsers.NewServer();

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        await _server.CreateAsync("c");
        await _server.AddUserAsync(Ann);
        await _server.GrantAsync(Ann, "Insert", "*");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("loaded", "Upsert")]
    [InlineData("restarted", "Delete")]
    [InlineData("released", "Upsert")]
    [InlineData("partition released", "Delete")]
    [Trait("Speed", "Slow")]
    public async Task Existing_key_is_rejected_until_the_user_may_remove_rows(string state, string privilege)
    {
        await _server.PostAsync("partitions/create", new { collectionName = "c", partitionName = "other" });
        await _server.WriteAsync("insert", "c", 0, [1, 2]);
        await _server.DeleteAsync("c", "id == 2");
        await EnterAsync(state);

        Assert.Contains(Remedy, await InsertAsync(1, [4, 1]), StringComparison.Ordinal);
        Assert.Equal("", await InsertAsync(1, [2, 3]));
        Assert.Equal("1=0 2=1 3=1", await RowsAsync());

        await _server.GrantAsync(Ann, privilege, "c");
        Assert.Equal("", await InsertAsync(2, [1]));
        Assert.Equal("1=2 2=1 3=1", await RowsAsync());
    }

    [Fact]
    public async Task Of_concurrent_inserts_of_one_key_exactly_one_succeeds()
    {
        Assert.Equal("", await InsertAsync(0, [0])); // The first check of a password is slow, and would spread the requests.
        for (var key = 1; key <= 5; key++)
        {
            int[] ids = [key];
            var errors = await Task.WhenAll(Enumerable.Range(0, 8).Select(v => InsertAsync(v, ids)));

            Assert.Single(errors, error => error.Length == 0);
            Assert.Contains($"{key}={Array.IndexOf(errors, "")}", await RowsAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Retry_with_an_idempotency_key_and_generated_keys_need_no_other_privilege()
    {
        Assert.Equal("", await InsertAsync(1, [1, 2, 3], "first"));
        Assert.Equal("", await InsertAsync(1, [1, 2, 3], "first"));
        Assert.Contains(Remedy, await InsertAsync(1, [1, 2, 3], "second"), StringComparison.Ordinal);

        await _server.PostAsync("collections/create", new { collectionName = "generated", dimension = 2, autoID = true });
        var data = new[] { new { vector = new List<int> { 1, 0 } } };
        Assert.Equal("", await _server.ErrorAsync(Ann, "entities/insert", new { collectionName = "generated", data }));
    }

    [Fact]
    public async Task Higher_version_needs_the_privilege_to_remove_rows_but_a_lower_one_is_skipped()
    {
        var rows = await new KeyedCollection(_server, "versions").CreateAsync();
        await rows.SetAsync(Contracts.DocumentVersions.VersionProperty, "v");
        await rows.SetAsync(Contracts.DocumentVersions.DocumentProperty, "owner");

        Assert.Equal("", await InsertRowsAsync("1:a:5"));
        Assert.Equal("", await InsertRowsAsync("1:a:4 2:a:5"));
        Assert.Contains(Remedy, await InsertRowsAsync("3:a:6"), StringComparison.Ordinal);
        Assert.Contains(Remedy, await InsertRowsAsync("1:a:6 2:a:6"), StringComparison.Ordinal);
        Assert.Equal("1:a:5 2:a:5", await rows.RowsAsync());

        Task<string> InsertRowsAsync(string text) =>
            _server.ErrorAsync(Ann, "entities/insert", new { collectionName = rows.Name, data = rows.Parse(text) });
    }

    private async Task EnterAsync(string state)
    {
        switch (state)
        {
            case "restarted":
                await _server.PostAsync("collections/flush", new { collectionName = "c" });
                await _server.RestartAsync();
                break;
            case "released":
                await _server.PostAsync("collections/release", new { collectionName = "c" });
                break;
            case "partition released":
                string[] partitionNames = ["_default"];
                await _server.PostAsync("partitions/release", new { collectionName = "c", partitionNames });
                break;
        }
    }

    private Task<string> InsertAsync(int v, int[] ids, string? key = null)
    {
        var data = ids.Select(id => new { id, vector = new[] { id, 1 }, v });
        return _server.ErrorAsync(Ann, "entities/insert", new { collectionName = "c", data }, key);
    }

    private async Task<string> RowsAsync()
    {
        await _server.PostAsync("collections/load", new { collectionName = "c" });
        var rows = await _server.PostAsync("entities/query", new { collectionName = "c", filter = "id > 0", consistencyLevel = "Strong" });
        return string.Join(' ', rows.EnumerateArray().Select(row => $"{row.GetProperty("id")}={row.GetProperty("v")}"));
    }
}
