using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Proxy.Tests;

public sealed class ResumeTokenTests
{
    /// <summary>The example in docs/formats/subscription.md. Consumers store tokens, so it must stay readable.</summary>
    private const string Golden = "mm1B2SsAgUBeAMBCAEBKgIAAWvOA3Z4";

    private static readonly CollectionRecord s_collection = new()
    {
        Id = new(7), Database = "default", Name = "books", State = DdlState.Created, Channels = [new("p_7v0")], Partitions = [],
        Schema = new() { Name = "books", Fields = [] }, CreatedAt = new(100), UpdatedAt = new(100),
    };

    private static readonly ResumeToken s_token = new(new(7), new(100), new(300), [new LogPosition(1, 42)])
    {
        Sequence = 5, MessagesDone = 1, CatalogTick = new(120), FieldCount = 3, IsInSnapshot = true, ScanPartition = new(8),
        ScanKey = new PrimaryKey("k"),
    };

    [Fact]
    public void Golden_token_is_written_and_read()
    {
        Assert.Equal(Golden, s_token.Encode());
        var read = ResumeToken.Decode(Golden, s_collection);
        Assert.Equal(s_token.Positions.ToList(), read.Positions.ToList());
        Assert.Equal(s_token, read with { Positions = s_token.Positions });
    }

    [Fact]
    public void Golden_token_of_version_2_is_written_and_read()
    {
        const string golden = "mm1B2SsAgUBeAMBCAEBKgIAAWsJKAJuAQsBARAl10e9";
        var token = s_token with
        {
            Timeline = 9, Revision = 40, RowsDone = 2, LastInsert = new(110), Imports = [new(new(11), [new(1, 16)])],
        };
        Assert.Equal(golden, token.Encode());
        Assert.Equal(golden, ResumeToken.Decode(golden, s_collection).Encode());
        Assert.Equal([new LogPosition(1, 16)], token.HeldPositions);
    }

    [Fact]
    public void Golden_token_with_a_mark_is_written_and_read()
    {
        const string golden = "mm1B2SsAgUBeAMBCAEBKgIAAWsJKAJuAQsBARABaQEBDPrliZY";
        var token = ResumeToken.Decode("mm1B2SsAgUBeAMBCAEBKgIAAWsJKAJuAQsBARAl10e9", s_collection);
        Assert.Equal(golden, (token with { Marks = [new(new(105), [new(1, 12)])] }).Encode());
        Assert.Equal([new LogPosition(1, 12)], ResumeToken.Decode(golden, s_collection).HeldPositions);
    }

    [Fact]
    public void Token_holds_the_inserts_of_one_to_two_windows_however_often_it_is_resumed() // (C5)
    {
        const int window = 10, lastInsert = 100;
        var token = s_token with { Imports = [] };
        for (var second = 1; second <= lastInsert + window; second++)
        {
            var at = Timestamp.FromUnixMilliseconds(second * 1000);
            token = ResumeToken.Decode(token.Encode(), s_collection) with { Positions = [new(1, second)] };
            token = second <= lastInsert ? token.WithInsert(at, TimeSpan.FromSeconds(window)) : token;
            token = token.MovedTo(at, TimeSpan.FromSeconds(window));

            var oldestNeeded = second - window < lastInsert ? Math.Max(1, second - window + 1) : second;
            Assert.InRange(token.HeldPositions.Single().Entry, oldestNeeded - window, oldestNeeded);
            Assert.InRange(token.Marks.Length, 0, 2);
        }

        Assert.Empty(token.Marks);
    }

    [Theory]
    [InlineData(long.MinValue, null)]
    [InlineData(0, null)]
    [InlineData(0, "")]
    public void Scan_key_survives(long number, string? text) => Assert.Equal(
        new PrimaryKey(number, text), ResumeToken.Decode((s_token with { ScanKey = new(number, text) }).Encode(), s_collection).ScanKey);

    [Fact]
    public void Token_of_another_deployment_with_the_same_collection_id_is_rejected() => Assert.Contains(
        "another collection or deployment",
        Assert.Throws<MiniMilvusException>(() => ResumeToken.Decode(Golden, s_collection with { CreatedAt = new Timestamp(101) })).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Cut_or_changed_token_is_rejected()
    {
        for (var i = 0; i < Golden.Length; i++)
        {
            foreach (var damaged in new[] { Golden[..i], $"{Golden[..i]}{(Golden[i] == 'x' ? 'Q' : 'x')}{Golden[(i + 1)..]}" })
            {
                Assert.Equal(ErrorKind.Invalid, Assert.Throws<MiniMilvusException>(() => ResumeToken.Decode(damaged, s_collection)).Kind);
            }
        }
    }
}
