using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using Google.Protobuf;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Fields and functions of collections that are in use.</summary>
internal static class FieldRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("collections/fields/add", r => r.DoAsync(r.Service.AddCollectionField, new AddCollectionFieldRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            Schema = SchemaText.Field(r.Body.Object("schema") ?? throw r.Body.Missing("schema")).ToByteString(),
        })),
        ("collections/fields/alter_properties", AlterAsync),
        ("collections/add_function", r => r.DoAsync(r.Service.AddCollectionFunction, new AddCollectionFunctionRequest
        {
            DbName = r.Database, CollectionName = r.Collection, FunctionSchema = Function(r),
        })),
        ("collections/alter_function", r => r.DoAsync(r.Service.AlterCollectionFunction, new AlterCollectionFunctionRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            FunctionName = r.Body.RequiredText("functionName"),
            FunctionSchema = Function(r),
        })),
        ("collections/drop_function", r => r.DoAsync(r.Service.DropCollectionFunction, new DropCollectionFunctionRequest
        {
            DbName = r.Database, CollectionName = r.Collection, FunctionName = r.Body.RequiredText("functionName"),
        })),
    ];

    private static FunctionSchema Function(RestRequest r) =>
        SchemaText.Function(r.Body.Object("function") ?? throw r.Body.Missing("function"));

    private static ValueTask<RestAnswer> AlterAsync(RestRequest r)
    {
        var request = new AlterCollectionFieldRequest
        {
            DbName = r.Database, CollectionName = r.Collection, FieldName = r.Body.RequiredText("fieldName"),
        };
        request.Properties.AddRange(r.Body.Pairs("fieldParams", MemberNames.TypeParameters));
        return r.DoAsync(r.Service.AlterCollectionField, request);
    }
}
