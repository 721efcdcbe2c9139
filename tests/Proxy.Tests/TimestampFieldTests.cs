using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Proxy.Tests.Import;
using NodaTime;
using NodaTime.Extensions;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class TimestampFieldTests
{
    [Theory]
    [InlineData("2025-05-01T23:59:59+08:00", "UTC", "2025-05-01T15:59:59Z")]
    [InlineData("2025-05-01 23:59:59", "Asia/Shanghai", "2025-05-01T23:59:59+08:00")]
    [InlineData("2025-05-01 23:59:59-03", "Asia/Kolkata", "2025-05-02T08:29:59+05:30")]
    [InlineData("2025-01-01T00:00:00Z", "America/St_Johns", "2024-12-31T20:30:00-03:30")]
    [InlineData("2025-01-01T00:00:00.120Z", "UTC", "2025-01-01T00:00:00.12Z")]
    [InlineData("1969-12-31T23:59:59.999999999Z", "UTC", "1969-12-31T23:59:59.999999Z")]
    [InlineData("0000-01-01 00:00:00", "UTC", "0000-01-01T00:00:00Z")]
    [InlineData("9999-12-31T23:46:05Z", "Asia/Shanghai", "9999-12-31T23:46:05Z")]
    [InlineData("10000-01-01T07:46:05+08:00", "UTC", "9999-12-31T23:46:05Z")]
    [InlineData("0000-12-31T08:04:00-15:56", "Asia/Manila", "0001-01-01T00:00:00Z")]
    [InlineData("0000-01-01", "Etc/GMT-8", "0000-01-01T00:00:00+08:00")]
    [InlineData("2024-02-29T00:00:00+03:00", "UTC", "2024-02-28T21:00:00Z")]
    [InlineData("2025-11-02T01:30:00", "America/New_York", "2025-11-02T01:30:00-04:00")] // repeated
    [InlineData("2025-03-30T02:30:00", "Europe/Berlin", "2025-03-30T03:30:00+02:00")] // skipped
    [InlineData("1880-01-01T00:00:00Z", "Asia/Shanghai", "1880-01-01T08:05:00+08:05")] // local mean time, +08:05:43
    public void Timestamp_is_returned_as_the_same_instant_in_the_time_zone(string text, string zoneId, string expected)
    {
        var zone = DateTimeZoneProviders.Tzdb[zoneId];
        var instant = TimestampText.Parse(text, zone);
        Assert.Equal(expected, TimestampText.Format(instant, zone));
        Assert.Equal(instant, TimestampText.Parse(expected, DateTimeZone.Utc));
    }

    [Theory]
    [InlineData("0001-01-01T00:00:00Z")]
    [InlineData("0001-01-01T00:00:00+14:00")]
    [InlineData("1800-01-01T00:00:00Z")]
    [InlineData("9999-12-31T23:59:59.9999999Z")]
    [InlineData("9999-12-31T23:59:59-12:00")]
    public void Result_in_every_zone_is_portable_and_can_be_written_back(string text)
    {
        var instant = TimestampText.Parse(text, DateTimeZone.Utc);
        Assert.All(DateTimeZoneProviders.Tzdb.GetAllZones(), zone =>
        {
            var result = TimestampText.Format(instant, zone);
            Assert.Equal(instant, TimestampText.Parse(result, zone));
            Assert.Matches("^(?!0000)[0-9]{4}-", result);
            Assert.Equal(IsDotNetTime(text), IsDotNetTime(result));
        });

        static bool IsDotNetTime(string time) => DateTimeOffset.TryParse(time, CultureInfo.InvariantCulture, out _);
    }

    [Theory]
    [InlineData("2025-05-01T10:00:00.1234567+02:00", "2025-05-01T08:00:00.123456Z")] // .NET
    [InlineData("2025-05-01 10:00:00.0000000 +02:00", "2025-05-01T08:00:00Z")] // SQL Server
    [InlineData("2025-05-01T10:00+02:00", "2025-05-01T08:00:00Z")] // Java
    [InlineData("2025-05-01 10:00:00 UTC", "2025-05-01T10:00:00Z")] // BigQuery
    [InlineData("1880-01-01 00:53:28+00:53:28", "1880-01-01T00:00:00Z")] // PostgreSQL
    [InlineData(" 2025-05-01 10:00 ", "2025-05-01T10:00:00Z")]
    [InlineData("2025-05-01", "2025-05-01T00:00:00Z")]
    public async Task Inserts_defaults_filters_templates_and_imports_read_the_same_instant(string text, string expected)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection(new ValueField { StringData = text }));
        Ok((await world.Service.Insert(Times(text, null), world.Call())).Status);
        var query = QueryOf("c", $"at == ISO '{text}' and at == '{text}' and at == {{time}} and at in {{times}}", "at");
        query.ExprTemplateValues["time"] = new() { StringVal = text };
        query.ExprTemplateValues["times"] = new() { ArrayVal = new() { StringData = new() { Data = { text } } } };
        var answer = await world.Service.Query(query, world.Call());
        Ok(answer.Status);
        Assert.Equal([expected, expected], answer.FieldsData.Single(f => f.FieldName == "at").Scalars.StringData.Data);

        var reader = new ImportReader("at:Timestamptz");
        var numpy = ImportReader.Numpy($"<U{text.Length}", "1,", text.Select(c => (int)c).ToArray());
        Assert.Equal([$"at={expected}"], await reader.ReadAsync("a.csv", $"at\n{text}"));
        Assert.Equal([$"at={expected}"], await reader.ReadAsync("a.json", $$"""{"at": "{{text}}"}"""));
        Assert.Equal([$"at={expected}"], await reader.ReadAsync(("at.npy", numpy)));
    }

    [Theory]
    [InlineData("yesterday", "ISO 8601")]
    [InlineData("2025-01", "ISO 8601")]
    [InlineData("2025-01-01T00:00:00 CET", "ISO 8601")]
    [InlineData("2025-04-31 00:00:00", "existing date")]
    [InlineData("2025-02-29 00:00:00", "existing date")]
    [InlineData("2025-01-01T24:00:00Z", "existing date")]
    [InlineData("2025-01-01T00:00:00+24:00", "UTC offset")]
    [InlineData("10000-06-01T00:00:00Z", "year 10000")]
    public async Task Invalid_timestamp_is_rejected_with_field_and_row(string text, string word)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        var answer = await world.Service.Insert(Times(null, "2025-01-01T00:00:00Z", text), world.Call());
        Refused(answer.Status, 1100, ErrorCode.IllegalArgument, "'at', row 2", word);
        Assert.Empty(world.Log.Appends);
    }

    [Fact]
    public async Task Time_zone_of_the_request_overrides_that_of_the_collection()
    {
        await using var world = new Harness();
        var create = Collection(new ValueField { StringData = "2030-01-01T00:00:00" });
        create.Properties.Add(Pair("timezone", "Asia/Tokyo"));
        await world.LoadedAsync(create);
        Ok((await world.Service.Insert(Times("2025-07-01 09:00:00", null), world.Call())).Status);

        Assert.Equal(["2025-07-01T09:00:00+09:00", "2030-01-01T00:00:00+09:00"], (await ReadAsync(world)).Scalars.StringData.Data);
        var utc = await ReadAsync(world, Pair("timezone", "UTC"));
        Assert.Equal(["2025-07-01T00:00:00Z", "2029-12-31T15:00:00Z"], utc.Scalars.StringData.Data);
        var parts = await ReadAsync(world, Pair("timezone", "Europe/Berlin"), Pair("time_fields", "Year, day hour"));
        Assert.Equal(DataType.Array, parts.Type);
        Assert.Equal([2029, 31, 16], parts.Scalars.ArrayData.Data[1].LongData.Data);

        var alter = new AlterCollectionRequest { CollectionName = "c", Properties = { Pair("collection.timezone", "Asia/Dubai") } };
        Ok(await world.Service.AlterCollection(alter, world.Call()));
        var described = await world.Service.DescribeCollection(new DescribeCollectionRequest { CollectionName = "c" }, world.Call());
        Assert.Equal("2029-12-31T19:00:00+04:00", described.Schema.Fields[^1].DefaultValue.StringData);
    }

    [Fact]
    public async Task New_collection_copies_the_time_zone_of_its_database()
    {
        await using var world = new Harness();
        var database = new CreateDatabaseRequest { DbName = "d", Properties = { Pair("timezone", "America/New_York") } };
        Ok(await world.Service.CreateDatabase(database, world.Call()));
        Ok(await world.Service.CreateCollection(Collection(), world.Call("d")));
        var described = await world.Service.DescribeCollection(new DescribeCollectionRequest { CollectionName = "c" }, world.Call("d"));
        Assert.Contains(Pair("timezone", "America/New_York"), described.Properties);
    }

    [Fact]
    public async Task Unknown_time_zone_is_rejected()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        var zone = Pair("timezone", "Mars/Olympus");
        var (create, query) = (Collection(), QueryOf("c", "id > 0"));
        create.Properties.Add(zone);
        query.QueryParams.Add(zone);
        Status[] answers =
        [
            await world.Service.CreateCollection(create, world.Call()),
            await world.Service.AlterCollection(new AlterCollectionRequest { CollectionName = "c", Properties = { zone } }, world.Call()),
            await world.Service.CreateDatabase(new CreateDatabaseRequest { DbName = "d", Properties = { zone } }, world.Call()),
            await world.Service.AlterDatabase(new AlterDatabaseRequest { DbName = "default", Properties = { zone } }, world.Call()),
            (await world.Service.Query(query, world.Call())).Status,
        ];
        Assert.All(answers, status => Refused(status, 1100, ErrorCode.IllegalArgument, "IANA", "Mars/Olympus"));
    }

    [Theory]
    [InlineData("at == ISO '2025-01-31T09:00:00+09:00'", "UTC", "1")]
    [InlineData("at > iso '2025-01-31 08:00:00'", "UTC", "2")]
    [InlineData("at > iso '2025-01-31 08:00:00'", "Asia/Tokyo", "1,2")]
    [InlineData("ISO '2025-01-01T00:00:00Z' < at <= ISO {time}", "UTC", "1")]
    [InlineData("at not in [{time}, ISO '2030-01-01T00:00:00Z']", "UTC", "2")]
    [InlineData("at + INTERVAL 'P1M' == ISO '2025-03-03T00:00:00Z'", "UTC", "1")]
    [InlineData("{time} > at - INTERVAL 'PT1S'", "UTC", "1")]
    [InlineData("at > ISO {time} + INTERVAL 'P1W'", "UTC", "2")]
    [InlineData("at is null", "UTC", "3")]
    [InlineData("at > 1700000000", "UTC", "expected a timestamp")]
    [InlineData("id in [ISO {time}]", "UTC", "found Timestamp")]
    [InlineData("at + INTERVAL '1 day' > {time}", "UTC", "ISO 8601 duration")]
    public async Task Filter_compares_instants(string filter, string zone, string expected)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        Ok((await world.Service.Insert(Times("2025-01-31T00:00:00Z", "2025-06-01T00:00:00Z", null), world.Call())).Status);
        var query = QueryOf("c", filter, "id");
        query.QueryParams.Add(Pair("timezone", zone));
        query.ExprTemplateValues["time"] = new TemplateValue { StringVal = "2025-01-31T00:00:00Z" };
        var answer = await world.Service.Query(query, world.Call());
        if (char.IsDigit(expected[0]))
        {
            Ok(answer.Status);
            Assert.Equal(expected, string.Join(',', answer.FieldsData[0].Scalars.LongData.Data));
        }
        else
        {
            Refused(answer.Status, 1100, ErrorCode.IllegalArgument, expected);
        }
    }

    [Fact]
    public async Task Timestamps_order_and_group_by_instant()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Collection());
        var rows = Times("2025-01-01T12:00:00+12:00", "2025-01-01T01:00:00Z", "2025-01-01T00:00:00Z");
        Ok((await world.Service.Insert(rows, world.Call())).Status);
        Assert.Equal("2025-01-01T01:00:00Z", (await ReadAsync(world, Pair("order_by_fields", "at:desc"))).Scalars.StringData.Data[0]);

        var search = SearchOf("c", [0, 1], 3, ("group_by_field", "at"), ("group_size", "2"), ("strict_group_size", "true"));
        var found = await world.Service.Search(search, world.Call());
        Ok(found.Status);
        Assert.Equal([1, 3, 2], found.Results.Ids.IntId.Data);
        Assert.Equal("2025-01-01T01:00:00Z", found.Results.GroupByFieldValue.Scalars.StringData.Data[2]);
    }

    [Fact]
    public async Task Timestamp_cannot_be_a_key_or_have_an_integer_default()
    {
        await using var world = new Harness();
        var key = new FieldSchema { Name = "at", DataType = DataType.Timestamptz, IsPrimaryKey = true };
        var keyed = Create("c", fields: [key, Vector()]);
        Assert.Contains("found Timestamptz", (await world.Service.CreateCollection(keyed, world.Call())).Reason);
        Assert.Contains("does not fit", (await world.Service.CreateCollection(Collection(new() { LongData = 10 }), world.Call())).Reason);
        Ok(await world.Service.CreateCollection(Create("c"), world.Call()));
        var added = Scalar("at", DataType.Timestamptz, nullable: true, new ValueField { StringData = "soon" }).ToByteString();
        var status = await world.Service.AddCollectionField(new() { CollectionName = "c", Schema = added }, world.Call());
        Refused(status, 1100, ErrorCode.IllegalArgument, "'at', default value", "soon");
    }

    private static CreateCollectionRequest Collection(ValueField? defaultValue = null) =>
        Create("c", fields: [Int64Key(), Vector(), Scalar("at", DataType.Timestamptz, nullable: true, defaultValue)]);

    private static InsertRequest Times(params string?[] texts)
    {
        var column = Texts("at", [.. texts.OfType<string>()]).WithValid([.. texts.Select(t => t is not null)]);
        column.Type = DataType.Timestamptz;
        var request = Rows("c", 1, texts.Length);
        request.FieldsData.Add(column);
        return request;
    }

    private static async Task<FieldData> ReadAsync(Harness world, params Contracts.Wire.Common.KeyValuePair[] parameters)
    {
        var query = QueryOf("c", "id > 0", "at");
        query.QueryParams.AddRange(parameters);
        var answer = await world.Service.Query(query, world.Call());
        Ok(answer.Status);
        return answer.FieldsData.Single(f => f.FieldName == "at");
    }
}
