using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class QueryWireTests
{
    [Fact]
    public void Row_addresses_survive_the_wire()
    {
        var wire = QueryWire.ToWire(new RetrieveRequest { Collection = default, Channels = [], Point = ReadPoint.AtLeast(default) });
        wire.AddressSegments.Add([7, 8]);
        wire.AddressRows.Add([3, 0]);
        Assert.Equal(wire, QueryWire.ToWire(QueryWire.FromWire(wire)));
    }

    [Fact]
    public void User_of_an_iterator_reaches_a_remote_query_node()
    {
        var wire = QueryWire.ToWire(QueryWire.FromWire(new Contracts.Internal.Query.SearchRequest { User = "ann", IsPage = true }));
        Assert.Equal(("ann", true), (wire.User, wire.IsPage));
    }

    [Fact]
    public void Order_survives_the_wire()
    {
        var wire = QueryWire.ToWire(new RetrieveRequest { Collection = default, Channels = [], Point = ReadPoint.AtLeast(default) });
        wire.Order.Add([new() { Field = 101, IsDescending = true }, new() { Field = 102, NullsFirst = true }]);
        Assert.Equal(wire, QueryWire.ToWire(QueryWire.FromWire(wire)));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Filter_or_its_absence_survives_the_wire(bool hasFilter)
    {
        var filter = ReadFilter.Of(hasFilter ? new ConstantFilter(false) : null);
        var search = QueryWire.FromWire(new Contracts.Internal.Query.SearchRequest()) with { Where = filter };
        var query = QueryWire.FromWire(new Contracts.Internal.Query.RetrieveRequest()) with { Where = filter };

        ReadFilter[] received = [QueryWire.FromWire(QueryWire.ToWire(search)).Where, QueryWire.FromWire(QueryWire.ToWire(query)).Where];

        Assert.Equal([filter, filter], received);
        Assert.Equal([!hasFilter, !hasFilter], received.Select(each => each.IsNone));
    }

    [Fact]
    public void Every_search_option_reaches_a_remote_query_node()
    {
        object[] samples = [true, 7, 1.5f, new SearchPlace(2, new PrimaryKey("key"))];
        Assert.All(typeof(SearchOptions).GetProperties(), option =>
        {
            object options = default(SearchOptions);
            option.SetValue(options, samples.Single(option.PropertyType.IsInstanceOfType));
            var request = new SearchRequest
            {
                Collection = default, Channels = [], VectorField = default, Metric = default, TopK = 1, Queries = default, QueryCount = 1,
                Point = ReadPoint.AtLeast(default), Options = (SearchOptions)options,
            };
            Assert.Equal(options, QueryWire.FromWire(QueryWire.ToWire(request)).Options);
        });
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Read_point_reaches_a_remote_query_node(bool isExact)
    {
        var point = ReadPoint.AtLeast(new(9)) with { IsExact = isExact };
        var query = new RetrieveRequest { Collection = default, Channels = [], Point = point };
        var search = new SearchRequest
        {
            Collection = default, Channels = [], VectorField = default, Metric = default, TopK = 1, Queries = default, QueryCount = 1,
            Point = point,
        };
        Assert.Equal(point, QueryWire.FromWire(QueryWire.ToWire(query)).Point);
        Assert.Equal(point, QueryWire.FromWire(QueryWire.ToWire(search)).Point);
    }

    [Fact]
    public void Cut_reaches_a_remote_query_node()
    {
        var cut = new ReadCut(ReadCut.None.Confirmed.Add(Core.VChannel.Of(new("p_0"), new(1), 0), new(7)));
        var query = new RetrieveRequest { Collection = default, Channels = [], Point = new(new(9), cut) };
        var search = new SearchRequest
        {
            Collection = default, Channels = [], VectorField = default, Metric = default, TopK = 1, Queries = default, QueryCount = 1,
            Point = new(new(9), cut),
        };
        Assert.Equal(cut.Confirmed.Single(), QueryWire.FromWire(QueryWire.ToWire(query)).Point.Cut.Confirmed.Single());
        Assert.Equal(cut.Confirmed.Single(), QueryWire.FromWire(QueryWire.ToWire(search)).Point.Cut.Confirmed.Single());
    }
}
