using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Databases.</summary>
internal static class DatabaseRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("databases/list", async r => RestAnswer.List((await r.CallAsync(r.Service.ListDatabases, new ListDatabasesRequest())).DbNames)),
        ("databases/describe", DescribeAsync),
        ("databases/create", CreateAsync),
        ("databases/drop", r => r.DoAsync(r.Service.DropDatabase, new DropDatabaseRequest { DbName = Name(r) })),
        ("databases/alter", AlterAsync),
        ("databases/alter_properties", AlterAsync),
        ("databases/drop_properties", DropPropertiesAsync),
    ];

    private static string Name(RestRequest r) => r.Body.RequiredText("dbName");

    private static async ValueTask<RestAnswer> DescribeAsync(RestRequest r)
    {
        var database = await r.CallAsync(r.Service.DescribeDatabase, new DescribeDatabaseRequest { DbName = Name(r) });
        return RestAnswer.Object(json =>
        {
            json.WriteString("dbName", database.DbName);
            json.WriteNumber("dbID", database.DbID);
            SchemaWriter.Pairs(json, "properties", database.Properties);
        });
    }

    private static ValueTask<RestAnswer> CreateAsync(RestRequest r)
    {
        var request = new CreateDatabaseRequest { DbName = Name(r) };
        request.Properties.AddRange(MemberNames.Properties(r.Body, MemberNames.DatabaseProperties));
        return r.DoAsync(r.Service.CreateDatabase, request);
    }

    private static ValueTask<RestAnswer> AlterAsync(RestRequest r)
    {
        var request = new AlterDatabaseRequest { DbName = Name(r) };
        request.Properties.AddRange(MemberNames.Properties(r.Body, MemberNames.DatabaseProperties));
        return r.DoAsync(r.Service.AlterDatabase, request);
    }

    private static ValueTask<RestAnswer> DropPropertiesAsync(RestRequest r)
    {
        var request = new AlterDatabaseRequest { DbName = Name(r) };
        request.DeleteKeys.AddRange(r.Body.Texts("propertyKeys"));
        return r.DoAsync(r.Service.AlterDatabase, request);
    }
}
