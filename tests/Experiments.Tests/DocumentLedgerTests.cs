using MiniMilvus.Freshness.Soak;

namespace MiniMilvus.Experiments.Tests;

public sealed class DocumentLedgerTests
{
    private readonly DocumentLedger _ledger = new(documents: 2, seed: 1);

    /// <summary>Document 0 gets versions 1 to 5 at the times 1 to 5. The fifth is a delete, and a sixth is unacknowledged.</summary>
    public DocumentLedgerTests()
    {
        for (var version = 1; version <= 6; version++)
        {
            _ledger.Begin(0, new(version - 0.5) { Acknowledged = version <= 5 ? version : double.PositiveInfinity });
        }
    }

    [Theory]
    [InlineData(2, 2.5, null)]
    [InlineData(3, 2.5, null)]
    [InlineData(6, 9, null)]
    [InlineData(1, 2.5, "document 0 has the stale or unwritten version 1")]
    [InlineData(4, 9, "document 0 has the stale or unwritten version 4")]
    [InlineData(7, 9, "document 0 has the stale or unwritten version 7")]
    public void Read_may_return_the_last_acknowledged_version_or_a_later_one(int version, double sent, string? violation) =>
        Assert.Equal(violation, _ledger.Check(Rows(0, version), sent, [0]));

    [Fact]
    public void Absent_document_is_a_loss_unless_it_may_be_deleted()
    {
        _ledger.Begin(1, new(0) { Acknowledged = 1 });

        Assert.Null(_ledger.Check([], 9, [0]));
        Assert.Equal("document 1 has 0 of its 8 rows", _ledger.Check([], 9, [0, 1]));
    }

    [Fact]
    public void Partial_mixed_duplicated_and_changed_documents_are_violations()
    {
        var rows = Rows(0, 3);

        Assert.Null(_ledger.Check(rows[1..], 2.5, []));
        Assert.Equal("document 0 has 7 of its 8 rows", _ledger.Check(rows[1..], 2.5, [0]));
        Assert.Equal("document 0 mixes two versions", _ledger.Check([Rows(0, 2)[0], .. rows[1..]], 2.5, []));
        Assert.Equal("document 0 has a duplicated row", _ledger.Check([rows[0], .. rows], 2.5, []));
        Assert.Equal("document 0 has a changed text", _ledger.Check([rows[0] with { Text = Rows(0, 2)[0].Text }], 2.5, []));
    }

    [Fact]
    public void Document_has_one_write_at_a_time() => Assert.Null(_ledger.Begin(0, new(9)));

    private List<Passage> Rows(int document, int version) =>
    [
        .. DocumentLedger.Keys(document)
            .Select(key => new Passage(key, DocumentLedger.Metadata(document, version), _ledger.Text(key, version))),
    ];
}
