FROM php-base:1
WORKDIR /app
COPY *.php version ./
STOPSIGNAL SIGQUIT
CMD ["php-fpm"]
