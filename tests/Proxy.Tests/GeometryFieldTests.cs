using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class GeometryFieldTests
{
    [Theory]
    [InlineData("point(1.50 -2)", "POINT (1.5 -2)")]
    [InlineData(" POINT Z(1 2 3)\n", "POINT Z (1 2 3)")]
    [InlineData("POINT ZM (1 2 3 4)", "POINT ZM (1 2 3 4)")]
    [InlineData("POINT (0.30000000000000004 0.000001234567890123456)", "POINT (0.30000000000000004 0.000001234567890123456)")]
    [InlineData("POINT (1e2 1e-300)", "POINT (100 1e-300)")]
    [InlineData("point empty", "POINT EMPTY")]
    [InlineData("MULTIPOINT(1 2,3 4)", "MULTIPOINT (1 2, 3 4)")]
    [InlineData("MULTIPOINT((1 2),(3 4))", "MULTIPOINT ((1 2), (3 4))")]
    [InlineData("POLYGON((0 0,4 0,4 4,0 0),(2 1,3 1,3 2,2 1))", "POLYGON ((0 0, 4 0, 4 4, 0 0), (2 1, 3 1, 3 2, 2 1))")]
    [InlineData("GEOMETRYCOLLECTION(POINT EMPTY,LINESTRING(0 0,1 1))", "GEOMETRYCOLLECTION (POINT EMPTY, LINESTRING (0 0, 1 1))")]
    public void Wkt_is_normalized_without_changing_a_coordinate(string text, string expected)
    {
        Assert.Equal(expected, GeometryText.Normalize(text));
        Assert.Equal(expected, GeometryText.Normalize(expected));
    }

    [Theory]
    [InlineData("")]
    [InlineData("POINT (1)")]
    [InlineData("POINT (1 2")]
    [InlineData("POINT (1 2) POINT (3 4)")]
    [InlineData("POINT (NaN 2)")]
    [InlineData("POINT (1e999 2)")]
    [InlineData("SRID=4326;POINT (1 2)")]
    [InlineData("CIRCLE (1 2)")]
    [InlineData("LINESTRING (1 2)")]
    [InlineData("POLYGON ((0 0, 1 0, 1 1, 0 1))")]
    public async Task Invalid_wkt_is_rejected_with_field_and_row(string text)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        var answer = await world.Service.Insert(Shapes(null, text), world.Call());
        Refused(answer.Status, 1100, ErrorCode.IllegalArgument, "'shape', row 1", "WKT");
        Assert.Empty(world.Log.Appends);
    }

    [Fact]
    public async Task Geometries_longer_than_any_VarChar_and_default_values_are_returned()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection(new ValueField { StringData = "point(0 0)" }));
        var line = $"LINESTRING ({string.Join(", ", Enumerable.Range(0, 10_000).Select(i => $"{i} {i}"))})";
        Ok((await world.Service.Insert(Shapes(line, null), world.Call())).Status);
        var shapes = (await world.Service.Query(QueryOf("c", "id > 0", "shape"), world.Call())).FieldsData[0];
        Assert.Equal(DataType.Geometry, shapes.Type);
        Assert.Equal([line, "POINT (0 0)"], shapes.Scalars.GeometryWktData.Data);
    }

    [Theory]
    [InlineData("group_by_field")]
    [InlineData("order_by_fields")]
    public async Task Geometries_cannot_be_grouped_or_ordered(string parameter)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        var answer = await world.Service.Search(SearchOf("c", [0, 1], 3, (parameter, "shape")), world.Call());
        Refused(answer.Status, 1100, ErrorCode.IllegalArgument, parameter, "Geometry");
    }

    [Theory]
    [InlineData("shape == 'POINT (1 1)'", "spatial function")]
    [InlineData("shape like 'POINT%'", "type Geometry")]
    [InlineData("st_within(shape, 'POLYGON ((0 0, 1 1))')", "WKT")]
    [InlineData("st_dwithin(shape, 'LINESTRING (0 0, 1 1)', 5)", "expected a point")]
    [InlineData("st_dwithin(shape, 'POINT (0 0)', -5)", "at least 0")]
    public async Task Invalid_spatial_filter_is_rejected(string filter, string word)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        Refused((await world.Service.Query(QueryOf("c", filter), world.Call())).Status, 1100, ErrorCode.IllegalArgument, word);
    }

    private static CreateCollectionRequest Collection(ValueField? defaultValue = null) =>
        Create("c", fields: [Int64Key(), Vector(), Scalar("shape", DataType.Geometry, nullable: true, defaultValue)]);

    private static InsertRequest Shapes(params string?[] texts)
    {
        var request = Rows("c", 1, texts.Length);
        request.FieldsData.Add(new FieldData
        {
            Type = DataType.Geometry,
            FieldName = "shape",
            Scalars = new ScalarField { GeometryWktData = new GeometryWktArray { Data = { texts.OfType<string>() } } },
            ValidData = { texts.Select(t => t is not null) },
        });
        return request;
    }
}
