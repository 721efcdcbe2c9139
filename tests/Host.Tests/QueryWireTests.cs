using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class QueryWireTests
{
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
                Guarantee = default, Options = (SearchOptions)options,
            };
            Assert.Equal(options, QueryWire.FromWire(QueryWire.ToWire(request)).Options);
        });
    }
}
