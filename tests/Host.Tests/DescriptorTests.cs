using System.Diagnostics;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Launcher;
using MiniMilvus.Proxy.Grpc;

namespace MiniMilvus.Host.Tests;

/// <summary>Building protobuf's descriptors costs ten times as much as a first search, so ordinary requests must not need them.</summary>
public sealed class DescriptorTests
{
    [Theory]
    [InlineData("CollectionName", "collection_name", "collectionName")]
    [InlineData("CollectionNames", "collection_names")]
    [InlineData("CollectionID", "collectionID")]
    [InlineData("DbName", "db_name", "dbName")]
    [InlineData("Status", "status")]
    public void Property_is_the_same_field_in_every_message_of_the_api(string property, params string[] names)
    {
        var rpcs = MilvusService.Descriptor.Methods.Concat(SubscriptionService.Descriptor.Methods);
        Assert.All(rpcs.SelectMany(rpc => new[] { rpc.InputType, rpc.OutputType }), type => Assert.Equal(
            type.Fields.InDeclarationOrder().FirstOrDefault(f => names.Contains(f.Name))?.PropertyName,
            type.ClrType.GetProperty(property)?.Name));
        Assert.Equal("c", MessageFields.Read(new InsertRequest { CollectionName = "c" }, "CollectionName"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Reads_and_writes_of_a_logged_in_user_build_no_descriptors()
    {
        var folder = new TemporaryFolder();
        var (compiled, command) = (Path.Combine(folder.Path, "compiled.txt"), ServerProgram.Command(ServerProgram.Own));
        string[] arguments = ["run", "--data", Path.Combine(folder.Path, "data"), "--grpc-port", "0", "--http-port", "0"];
        await using (var server = new BackgroundProcess("server", new ProcessStartInfo(command[0], [.. command[1..], .. arguments])
        {
            // The runtime lists each method that it compiles, which without precompiled code is each method that runs.
            Environment =
            {
                ["DOTNET_ReadyToRun"] = "0",
                ["DOTNET_JitDisasmSummary"] = "1",
                ["DOTNET_JitStdOutFile"] = compiled,
                ["MINIMILVUS__Common__Security__AuthorizationEnabled"] = "true",
                ["MINIMILVUS__Common__Security__DefaultRootPassword"] = "Milvus",
            },
        }))
        {
            await UseAsync($"http://{(await server.WaitForAddressesAsync(TimeSpan.FromMinutes(2))).Grpc}");
            await server.StopAsync(TimeSpan.FromMinutes(1));
        }

        var methods = await File.ReadAllLinesAsync(compiled);
        folder.Delete();
        Assert.Contains(methods, method => method.Contains("Google.Protobuf.ParsingPrimitives:", StringComparison.Ordinal));
        Assert.DoesNotContain(methods, method => method.Contains("FileDescriptor:FromGeneratedCode", StringComparison.Ordinal));
    }

    private static async Task UseAsync(string address)
    {
        const string Root = SecuredServer.Root, User = "reader:secret-password";
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await PostAsync(Root, "collections/create", """{"collectionName":"c","dimension":2}""");
        await PostAsync(Root, "users/create", """{"userName":"reader","password":"secret-password"}""");
        await PostAsync(Root, "roles/create", """{"roleName":"r"}""");
        await PostAsync(Root, "roles/grant_privilege_v2",
            """{"roleName":"r","collectionName":"c","dbName":"default","privilege":"CollectionReadWrite"}""");
        await PostAsync(Root, "users/grant_role", """{"userName":"reader","roleName":"r"}""");
        await PostAsync(User, "entities/insert", """{"collectionName":"c","data":[{"id":1,"vector":[1,2]}]}""");
        await PostAsync(User, "entities/upsert", """{"collectionName":"c","data":[{"id":1,"vector":[2,2]}]}""");
        await PostAsync(User, "entities/search", """{"collectionName":"c","data":[[1,2]]}""");
        await PostAsync(User, "entities/query", """{"collectionName":"c","filter":"id > 0"}""");

        using var channel = GrpcChannel.ForAddress(address, new() { HttpHandler = Contracts.Http2Handler.Create() });
        var login = new Metadata { { "authorization", ByteString.CopyFromUtf8(User).ToBase64() } };
        var deleted = await new MilvusService.MilvusServiceClient(channel)
            .DeleteAsync(new() { CollectionName = "c", Expr = "id == 1" }, login);
        Assert.Equal(1, deleted.DeleteCnt);

        async Task PostAsync(string user, string route, string body)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"{address}/v2/vectordb/{route}");
            request.Headers.Add("Authorization", $"Bearer {user}");
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await http.SendAsync(request);
            Assert.Contains("\"code\":0", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }
}
