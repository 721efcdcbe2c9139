<!-- Code that libraries find by name at run time, which the native compiler would otherwise remove. -->
<linker>
  <assembly fullname="AWSSDK.SecurityToken">
    <type fullname="Amazon.SecurityToken.AmazonSecurityTokenServiceClient" />
    <type fullname="Amazon.SecurityToken.AmazonSecurityTokenServiceConfig" />
  </assembly>
  <assembly fullname="AWSSDK.SSO">
    <type fullname="Amazon.SSO.AmazonSSOClient" />
    <type fullname="Amazon.SSO.AmazonSSOConfig" />
  </assembly>
  <assembly fullname="AWSSDK.SSOOIDC">
    <type fullname="Amazon.SSOOIDC.AmazonSSOOIDCClient" />
    <type fullname="Amazon.SSOOIDC.AmazonSSOOIDCConfig" />
  </assembly>
</linker>
